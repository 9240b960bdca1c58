package etcdfence

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/wal"
)

// keptEntries is a HeadCopy that returns two entries at a time.
type keptEntries struct {
	noWitness
	seqs    []uint64
	encoded [][]byte
}

func (k *keptEntries) Entry(e *wal.Entry, stored []byte) {
	k.seqs, k.encoded = append(k.seqs, e.Seq), append(k.encoded, bytes.Clone(stored))
}

func (k *keptEntries) CopyEntries(buffer []byte, from, to uint64) (entries [][]byte, _ []byte) {
	for i, seq := range k.seqs {
		if seq >= from && seq <= to && len(entries) < 2 {
			entries = append(entries, k.encoded[i])
		}
	}
	return entries, buffer
}

// scanned is a term with the entries a to e, and their copy.
type scanned struct {
	*env
	term *Term
	kept *keptEntries
}

func inScannedTerm(t *testing.T, test func(*testing.T, scanned)) {
	inVirtualTime(t, func(t *testing.T, e *env) {
		kept := &keptEntries{}
		e.opts.Witness = kept
		term := e.campaign(e.init(Sealed{}), "a", wal.Position{})
		e.append(term, "a", "b", "c", "d", "e")
		test(t, scanned{e, term, kept})
	})
}

var errEnough = errors.New("enough")

// scan checks the entries as a sealer does, and ends after the one with the seq last. It returns their payloads, and those
// that came from the copy.
func (s scanned) scan(last uint64) (all, copied string, _ error) {
	var at wal.Position
	err := HeadScanner{s.term}.ScanHead(s.ctx(), 1, math.MaxUint64, func(e *wal.Entry, encoded []byte, stored int) error {
		if err := at.Check(e); err != nil {
			return err
		}
		if int64(stored) != s.term.s.k.storedSize(encoded) {
			s.Errorf("entry %d counts as %d bytes", e.Seq, stored)
		}
		at, all = e.Position(), all+string(e.Payload)
		if slices.ContainsFunc(s.kept.encoded, func(b []byte) bool { return &b[0] == &encoded[0] }) {
			copied += string(e.Payload)
		}
		if e.Seq == last {
			return errEnough
		}
		return nil
	})
	return all, copied, err
}

// other is an entry that the log does not have, but that could follow the copy's i-th.
func (s scanned) other(i int, epoch int64) []byte {
	before, err := wal.Decode(s.kept.encoded[i])
	s.ok(err)
	return wal.Encode(nil, before.Position().Next(wal.KindEffects, epoch, 0, []byte("x")))
}

func TestScanTakesWhatItCanFromTheCopy(t *testing.T) {
	for name, c := range map[string]struct {
		change func(scanned, *keptEntries)
		copied string
	}{
		"complete": {func(scanned, *keptEntries) {}, "abcde"},
		"with a gap": {func(_ scanned, k *keptEntries) {
			k.seqs, k.encoded = slices.Delete(k.seqs, 2, 3), slices.Delete(k.encoded, 2, 3)
		}, "ab"},
		"damaged": {func(_ scanned, k *keptEntries) { k.encoded[3][len(k.encoded[3])-5]++ }, "abc"},
		"with an entry of another term": {func(s scanned, k *keptEntries) {
			k.seqs, k.encoded = slices.Insert(k.seqs, 2, 3), slices.Insert(k.encoded, 2, s.other(1, s.term.Epoch()-1))
		}, "abcde"},
		"with an entry in flight": {func(s scanned, k *keptEntries) {
			k.seqs, k.encoded = append(k.seqs, 6), append(k.encoded, s.other(4, s.term.Epoch()))
		}, "abcde"},
	} {
		inScannedTerm(t, func(t *testing.T, s scanned) {
			c.change(s, s.kept)
			if all, copied, err := s.scan(0); all != "abcde" || copied != c.copied || err != nil {
				t.Errorf("%s: %q, of which %q from the copy: %v", name, all, copied, err)
			}
		})
	}
}

func TestScanComparesTheCopyWithEtcd(t *testing.T) {
	for _, last := range []uint64{0, 5} { // the range ends the scan, or the caller does
		inScannedTerm(t, func(t *testing.T, s scanned) {
			s.kept.encoded[4] = s.other(3, s.term.Epoch())
			_, _, err := s.scan(last)
			s.isErr(err, wal.ErrChain)
		})
		inScannedTerm(t, func(t *testing.T, s scanned) {
			_, err := s.cli.Delete(s.ctx(), s.term.s.k.entry(5))
			s.ok(err)
			_, _, err = s.scan(last)
			s.isErr(err, ErrDiverged)
		})
	}
}
