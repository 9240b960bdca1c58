package snapshot

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/snapshot/merge"
)

// Aux fields of our files, see the package comment.
const (
	auxEngine   = "redoubt-engine"
	auxPosition = "redoubt-position"
)

// candidate is a shard's part of a snapshot that data could be loaded from.
type candidate struct {
	manifest *Manifest
	shard    *Shard
}

// leadsInto tells whether a log that begins with an entry goes on from the snapshot.
func (c candidate) leadsInto(begin uint64) bool { return c.shard.Position.Seq+1 >= begin }

// partsOf are a shard's parts of what List found usable, in the order of the log.
func partsOf(all []Summary, shard int) (found []candidate) {
	for _, s := range slices.Backward(all) {
		if s.Err != nil {
			continue
		}
		if part, err := s.Manifest.Find(shard); err == nil {
			found = append(found, candidate{s.Manifest, part})
		}
	}
	slices.SortStableFunc(found, func(a, b candidate) int { return cmp.Compare(a.shard.Position.Seq, b.shard.Position.Seq) })
	return found
}

// candidates lists what a shard's data can be loaded from, the furthest in the log
// first, none beyond maxSeq. Snapshots whose manifest is damaged are logged and
// left out, unless they have a stand-in. Error: ErrNewerFormat.
func (r *Repo) candidates(ctx context.Context, shard int, maxSeq uint64) ([]candidate, error) {
	all, err := r.listFor(ctx, shard)
	if err == nil {
		all, err = r.withStandIns(ctx, all, shard)
	}
	if err != nil {
		return nil, err
	}
	var found []candidate
	for _, s := range all {
		if errors.Is(s.Err, ErrNewerFormat) {
			return nil, s.Err
		}
		if s.Err != nil {
			r.log.Error("unusable snapshot, skipping it", "snapshot", s.Name, "err", s.Err)
			continue
		}
		part, err := s.Manifest.Find(shard)
		if err == nil && part.Position.Seq <= maxSeq {
			found = append(found, candidate{s.Manifest, part})
		}
	}
	slices.SortStableFunc(found, func(a, b candidate) int { return cmp.Compare(b.shard.Position.Seq, a.shard.Position.Seq) })
	return found, nil
}

// base is the data to begin a replay with: see candidates and firstGood.
func (r *Repo) base(ctx context.Context, shard int, maxSeq uint64, cfg keyspace.Config, p *meter) (*replay, *candidate, []error, error) {
	found, err := r.candidates(ctx, shard, maxSeq)
	if err != nil {
		return nil, nil, nil, err
	}
	return r.firstGood(ctx, found, cfg, p)
}

// firstGood loads the first snapshot that checks out, or nothing at the start of
// the log when there is none. A damaged or unreadable one is logged and the next is taken;
// refused says what was wrong with them.
func (r *Repo) firstGood(ctx context.Context, found []candidate, cfg keyspace.Config, p *meter) (st *replay, from *candidate, refused []error, err error) {
	refused, err = firstIntact(r.log, found, func(c *candidate) (err error) {
		if from = c; c != nil {
			st, err = r.restore(ctx, *c, cfg, p)
			return err
		}
		st = newReplay(cfg)
		st.startAt(nil)
		return nil
	})
	return st, from, refused, err
}

// restore downloads and loads a shard's part of a snapshot and checks that it is
// what was published, to the last key. Errors: ErrDamaged, ErrNewerFormat.
func (r *Repo) restore(ctx context.Context, c candidate, cfg keyspace.Config, p *meter) (*replay, error) {
	st := newReplay(cfg)
	st.startAt(&c)
	err := Base{r, c}.open(ctx, p, func(content io.Reader, want *Shard) error { return loadFile(content, want, st.ks) })
	if err != nil {
		st.close()
		return nil, err
	}
	return st, nil
}

// open downloads and decrypts the file for read, and describes its content. Errors: ErrDamaged, ErrNewerFormat.
func (b Base) open(ctx context.Context, p *meter, read func(content io.Reader, want *Shard) error) error {
	p.phase(Progress{Phase: PhaseBase, Shard: b.shard.Shard, TotalBytes: b.shard.RDB.Size})
	body, err := b.repo.download(ctx, b.shard.RDB, p)
	if err != nil {
		return b.classify(err)
	}
	defer body.Close()
	content := io.Reader(body)
	want, err := b.repo.describeContent(ctx, b.shard)
	if err == nil && b.shard.Encrypted != nil {
		content, err = b.repo.o.Keys.Shard(b.shard.Shard).OpenFile(ctx, body)
	}
	if err == nil {
		err = read(content, want)
	}
	return b.classify(err)
}

// classify names the file in an error from reading it, and marks that as ErrDamaged or ErrNewerFormat if it is one.
func (b Base) classify(err error) error {
	switch what := fmt.Sprintf("snapshot %s, shard %d (%s)", b.manifest.Name, b.shard.Shard, b.repo.store.URL(b.shard.RDB.Key)); {
	case err == nil:
		return nil
	case errors.Is(err, rdb.ErrNewerVersion), errors.Is(err, ErrNewerFormat):
		return newer("%s: %v", what, err)
	case isDamage(err):
		return fmt.Errorf("%w: %s: %w", ErrDamaged, what, err)
	default:
		return fmt.Errorf("%s: %w", what, err)
	}
}

// errMismatch: bytes or data are not those that a manifest describes.
var errMismatch = errors.New("it does not match the manifest")

// download opens a file of a snapshot. The object's size is compared at once;
// the reader fails with io.ErrUnexpectedEOF when there is less.
func (r *Repo) download(ctx context.Context, f File, p *meter) (io.ReadCloser, error) {
	if err := r.sameSize(ctx, f); err != nil {
		return nil, err
	}
	return newRangeReader(ctx, f.Size, r.part, r.o.Parallel, func(ctx context.Context, offset, n int64, spare []byte) ([]byte, error) {
		b, err := r.store.GetRangeInto(ctx, f.Key, offset, n, spare)
		p.bytes(int64(len(b)))
		return b, err
	}), nil
}

// sameSize compares an object's size with what it should be.
func (r *Repo) sameSize(ctx context.Context, f File) error {
	info, err := r.store.Head(ctx, f.Key)
	if err == nil && info.Size != f.Size {
		err = fmt.Errorf("%w: it has %d bytes, expected %d", errMismatch, info.Size, f.Size)
	}
	return err
}

// compareStored downloads an object and compares its SHA-256 with what it should be.
func (r *Repo) compareStored(ctx context.Context, f File, p *meter) error {
	body, err := r.download(ctx, f, p)
	if err != nil {
		return err
	}
	defer body.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, body); err != nil {
		return err
	}
	return checkSum(sum, f.SHA256)
}

// loadFile loads an RDB file into ks and compares it with what its manifest says:
// bytes, position, counts and digest.
func loadFile(body io.Reader, want *Shard, ks *keyspace.Keyspace) error {
	err := readFile(body, want, func(r io.Reader) (*rdb.Info, error) { return rdb.Load(r, ks, rdb.LoadOptions{Size: want.RDB.Size}) })
	if err != nil {
		return err
	}
	var got Shard
	got.count(ks)
	return got.compare(want)
}

// readFile has read decode an RDB file, and compares its bytes and position with what its manifest says.
func readFile(body io.Reader, want *Shard, read func(io.Reader) (*rdb.Info, error)) error {
	all := newSummed(body)
	defer all.stop()
	info, err := read(all)
	if errors.Is(err, rdb.ErrUnsupported) || errors.Is(err, rdb.ErrTooLarge) {
		return unsupported(err, all, want.RDB.SHA256)
	}
	if err != nil {
		return err
	}
	if err := all.check(want.RDB.SHA256); err != nil {
		return err
	}
	return checkAux(info.Aux, want.Position)
}

// compare checks the counts and the digest.
func (s *Shard) compare(want *Shard) error {
	if s.Digest != want.Digest || s.Keys != want.Keys || s.Expires != want.Expires {
		return fmt.Errorf("%w: it loads as %d keys (%d with an expiry) with digest %s, expected %d (%d) with digest %s",
			errMismatch, s.Keys, s.Expires, s.Digest, want.Keys, want.Expires, want.Digest)
	}
	return nil
}

// unsupported tells a sound file with content that this program does not keep, which
// no other snapshot may stand in for, from a damaged one that looks like it.
func unsupported(err error, all *summed, want string) error {
	sumErr := all.check(want)
	switch {
	case errors.Is(sumErr, errMismatch):
		return fmt.Errorf("%w; %w", sumErr, err)
	case sumErr != nil:
		return sumErr
	}
	return newer("the file is intact, but this version or configuration of redoubt does not support its content: %v", err)
}

func checkSum(sum hash.Hash, want string) error {
	if got := hex.EncodeToString(sum.Sum(nil)); got != want {
		return fmt.Errorf("%w: its SHA-256 is %s, expected %s", errMismatch, got, want)
	}
	return nil
}

func checkAux(aux map[string]string, want Position) error {
	engine, err := strconv.Atoi(aux[auxEngine])
	switch {
	case err != nil:
		return fmt.Errorf("%w: its field %s is %q", errMismatch, auxEngine, aux[auxEngine])
	case engine > Engine:
		return newer("the file was made by engine %d, this redoubt is engine %d", engine, Engine)
	case aux[auxPosition] != want.String():
		return fmt.Errorf("%w: it holds the data at %q, expected %q", errMismatch, aux[auxPosition], want)
	}
	return nil
}

// count fills in what describes the data of ks.
func (s *Shard) count(ks *keyspace.Keyspace) { s.countWith(ks, new(merge.Summary)) }

// countWith is count of ks and further keys.
func (s *Shard) countWith(ks *keyspace.Keyspace, more *merge.Summary) {
	s.countKeys(ks)
	for db, c := range more.Databases {
		s.addKeys(db, c)
	}
	s.Digest = ks.Digest().Plus(more.Digest()).String()
}

// countKeys is count without the digest.
func (s *Shard) countKeys(ks *keyspace.Keyspace) {
	s.Keys, s.Expires, s.ExpiringHashes, s.Databases = 0, 0, 0, map[string]int{}
	for i := range ks.NumDBs() {
		db := ks.DB(i).Stored()
		s.addKeys(i, merge.Count{Keys: db.Len(), Expires: db.Expires(), ExpiringHashes: db.ExpiringHashes()})
	}
}

func (s *Shard) addKeys(db int, c merge.Count) {
	if c.Keys > 0 {
		s.Databases[strconv.Itoa(db)] += c.Keys
		s.Keys += c.Keys
		s.Expires += c.Expires
		s.ExpiringHashes += c.ExpiringHashes
	}
}

func unixMilli(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

func entryTime(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms).UTC()
}
