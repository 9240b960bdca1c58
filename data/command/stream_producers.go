package command

import (
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// Idempotent producers. XADD with IDMP or IDMPAUTO has the effects XADD and XIDMPRECORD, so the
// record of an idempotent ID is committed together with its entry. A duplicate has no effect, and
// like any reply waits for the last write of its key.

// idempotence is the IDMP or IDMPAUTO option of XADD.
type idempotence struct {
	pid []byte // nil: there is no such option
	iid []byte // nil: IDMPAUTO, until derive
}

// parse reads the option, whose last value is argument at; when it returns false an error has been answered.
func (q *idempotence) parse(c *Ctx, at int, auto bool) bool {
	switch {
	case q.pid != nil:
		c.Error("ERR syntax error, IDMP/IDMPAUTO specified multiple times")
	case auto && len(c.Args[at]) == 0:
		c.Error("ERR syntax error, IDMPAUTO requires a non-empty producer ID")
	case auto:
		q.pid = c.Args[at]
		return true
	case len(c.Args[at-1]) == 0:
		c.Error("ERR syntax error, IDMP requires a non-empty producer ID")
	case len(c.Args[at]) == 0:
		c.Error("ERR syntax error, IDMP requires a non-empty idempotent ID")
	default:
		q.pid, q.iid = c.Args[at-1], c.Args[at]
		return true
	}
	return false
}

// derive sets the idempotent ID of IDMPAUTO from the entry's fields, whatever their order. It is
// Redis's value, so that records keep working after an import or a RESTORE in either direction.
func (q *idempotence) derive(fields [][]byte) {
	if q.pid == nil || q.iid != nil {
		return
	}
	var sum, xor xxh3.Uint128
	var length [8]byte
	h := xxh3.New()
	for pair := range slices.Chunk(fields, 2) {
		h.Reset()
		binary.LittleEndian.PutUint64(length[:], uint64(len(pair[0])))
		large.Write(h, pair[0])
		large.Write(h, length[:])
		large.Write(h, pair[1])
		one := h.Sum128()
		sum.Lo, sum.Hi = sum.Lo+one.Lo, sum.Hi+one.Hi
		xor.Lo, xor.Hi = xor.Lo^one.Lo, xor.Hi^one.Hi
	}
	q.iid = binary.LittleEndian.AppendUint64(make([]byte, 0, 16), sum.Lo^bits.RotateLeft64(xor.Hi, 1))
	q.iid = binary.LittleEndian.AppendUint64(q.iid, sum.Hi^bits.RotateLeft64(xor.Lo, 1))
}

// answerDuplicate reports whether the producer has added the entry before, and then answers its ID.
// s may be nil.
func (a *streamAdd) answerDuplicate(c *Ctx, s *keyspace.Stream) bool {
	var id keyspace.StreamID
	switch {
	case a.pid == nil:
		return false
	case c.timeless(): // Redis propagates a new entry with its ID, and a duplicate as it was sent
		if !a.auto {
			return false
		}
	case s == nil:
		return false
	default:
		var found bool
		if id, found = s.Recorded(a.pid, a.iid, uint64(c.Now)); !found {
			return false
		}
	}
	if s != nil {
		stats := s.ProducerStats()
		stats.Duplicates++
		s.SetProducerStats(stats)
	}
	c.streamID(id)
	return true
}

// expiredPerRecord bounds how many expired records a new record removes. Replaying the log depends on it.
const expiredPerRecord = 128

// recordIdempotent remembers an entry's idempotent ID, and records that.
//
// It also removes expired records. Every node must remove the same ones, so the entry's ID is the
// clock. A generated ID has the time of the primary's clock only if its sequence number is 0:
// otherwise it may follow an ID in the future, and would remove records too early.
func (c *Ctx) recordIdempotent(key []byte, s *keyspace.Stream, q idempotence, id keyspace.StreamID) {
	if id.Seq == 0 {
		s.ExpireRecords(id.MS, expiredPerRecord)
	}
	s.Record(q.pid, q.iid, id)
	var text [48]byte
	c.Effect(wordXIDMPRECORD, key, q.pid, q.iid, id.Append(text[:0]))
}

// existingStream is writeStream for a command that needs the key; when it
// returns nil an error has been answered.
func (c *Ctx) existingStream(key []byte) *keyspace.Stream {
	s, ok := c.writeStream(key)
	if ok && s == nil {
		c.Error(ErrNoKey)
	}
	return s
}

func cmdXIdmpRecord(c *Ctx) {
	key, q := c.Args[1], idempotence{pid: c.Args[2], iid: c.Args[3]}
	id, ok := c.parseID(4)
	switch {
	case !ok:
		return
	case len(q.pid) == 0:
		c.Error("ERR producer ID must be non-empty")
		return
	case len(q.iid) == 0:
		c.Error("ERR idempotent ID must be non-empty")
		return
	}
	s := c.existingStream(key)
	if s == nil {
		return
	}
	if !c.timeless() { // in an effect, the record replaces one that had expired
		switch known, found := s.Recorded(q.pid, q.iid, uint64(c.Now)); {
		case !s.Has(id):
			c.Error("ERR No such message in stream")
			return
		case found && known != id:
			c.Error("ERR IID already exists for this producer with a different stream ID")
			return
		case found:
			c.Out.OK()
			return
		}
	}
	c.recordIdempotent(key, s, q, id)
	c.Touched(c.DB, key)
	c.Out.OK()
}

func cmdXCfgSet(c *Ctx) {
	key := c.Args[1]
	s := c.existingStream(key)
	if s == nil {
		return
	}
	if len(c.Args) == 2 {
		c.Error("ERR At least one parameter must be specified")
		return
	}
	var given keyspace.ProducerLimits
	for o := c.Options(2); o.Next(); {
		switch {
		case o.Is("IDMP-DURATION") && o.Value():
			if !c.producerLimit(o.Pos, &given.Seconds, "IDMP-DURATION", keyspace.MaxProducerSeconds, "seconds") {
				return
			}
		case o.Is("IDMP-MAXSIZE") && o.Value():
			if !c.producerLimit(o.Pos, &given.Records, "IDMP-MAXSIZE", keyspace.MaxProducerRecords, "entries") {
				return
			}
		default:
			c.SyntaxError()
			return
		}
	}
	old := s.ProducerLimits()
	if s.SetProducerLimits(keyspace.ProducerLimits{Seconds: cmp.Or(given.Seconds, old.Seconds), Records: cmp.Or(given.Records, old.Records)}) {
		c.EffectSelf()
		c.Touched(c.DB, key)
	}
	c.Out.OK()
}

// producerLimit reads argument i into limit, which is 0 until then; when ok is false an error has been answered.
func (c *Ctx) producerLimit(i int, limit *int64, name string, most int64, unit string) (ok bool) {
	if *limit != 0 {
		c.Error(errorf("ERR %s specified multiple times", name))
		return false
	}
	*limit, ok = c.IntRange(i, 1, most, errorf("ERR %s must be between 1 and %d %s", name, most, unit))
	return ok
}

// showsProducers reports whether XINFO STREAM has the fields of producerFacts. Other streams get the
// reply of Redis 7.4, because some client libraries fail on fields that they do not know.
func showsProducers(s *keyspace.Stream) bool {
	return s.HasProducers() || s.ProducerStats() != keyspace.ProducerStats{}
}

// producerFactCount is the number of pairs that producerFacts answers.
const producerFactCount = 6

func producerFacts(c *Ctx, s *keyspace.Stream) {
	limits, stats := s.ProducerLimits(), s.ProducerStats()
	producers, records := s.Tracked(uint64(c.Now))
	c.info("idmp-duration", limits.Seconds)
	c.info("idmp-maxsize", limits.Records)
	c.info("pids-tracked", int64(producers))
	c.info("iids-tracked", int64(records))
	c.info("iids-added", int64(stats.Added))
	c.info("iids-duplicates", int64(stats.Duplicates))
}
