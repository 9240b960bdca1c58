package replyset

import (
	"bytes"
	"slices"
	"unsafe"
)

const (
	// minReferenced is the size in bytes below which a value is logged. That costs little, and needs no lookup on replicas.
	minReferenced = 40
	// referenceSize is about what a change's first reference takes apart from its key and field.
	referenceSize = 20
)

// reference says that a connection's replies between two offsets are stored data.
type reference struct {
	from, to uint64
	effects  int // how many of the unit's effects precede the state that has the data
	source   int // where the encoded Source starts in references.sources
}

// references are those of a Journal, in the order of their offsets.
type references struct {
	list    []reference
	sources []byte
}

func (rs *references) memory() int {
	return cap(rs.list)*int(unsafe.Sizeof(reference{})) + cap(rs.sources)
}

func (rs *references) sourceOf(r reference) Source {
	src, _, _ := parseSource(rs.sources[r.source:]) // Refer has encoded it
	return src
}

// keep drops the references that are not wholly between two offsets.
func (rs *references) keep(from, to uint64) {
	if len(rs.sources) > 0 {
		rs.trim(from, to)
	}
}

func (rs *references) trim(from, to uint64) {
	for n := len(rs.list) - 1; n >= 0 && rs.list[n].to > to; n-- {
		rs.list, rs.sources = rs.list[:n], rs.sources[:rs.list[n].source]
	}
	const reused = 1 << 10
	switch first := slices.IndexFunc(rs.list, func(r reference) bool { return r.from >= from }); {
	case first < 0 && rs.memory() > reused:
		*rs = references{}
	case first < 0:
		rs.list, rs.sources = rs.list[:0], rs.sources[:0]
	case first > 0:
		dropped := rs.list[first].source
		rs.list, rs.sources = slices.Delete(rs.list, 0, first), slices.Delete(rs.sources, 0, dropped)
		for i := range rs.list {
			rs.list[i].source -= dropped
		}
	}
}

// replace takes the referenced bytes out of a change whose replies end at offset out. It reuses the memory of Update.
func (rs *references) replace(c Change, replies int, out uint64) Change {
	size := len(c.Update)
	b := append(c.Update, make([]byte, checksumSize)...)
	var sum checksum
	read, written := size-replies, size-replies
	for _, r := range rs.list {
		src, from, to := rs.sourceOf(r), size-int(out-r.from), size-int(out-r.to)
		sum.add(src.Kind, b[from:to])
		b = src.appendTo(appendNumbers(b, uint64(from-read), uint64(r.effects)))
		written, read = written+copy(b[written:], b[read:from]), to
	}
	written += copy(b[written:], b[read:size])
	sum.put(b[size:])
	c.Update, c.References = b[:written], b[size:]
	return c
}

// Refer notes that the bytes from:to of the running command's reply are what src names after so many of its unit's
// effects. Calls are in the order of the reply, and precede its Read or Write.
func (j *Journal) Refer(src Source, effects, from, to int) {
	if to-from < max(minReferenced, referenceSize+len(src.Key)+len(src.Field)) || to > MaxReply {
		return
	}
	rs := &j.references
	rs.list = append(rs.list, reference{j.Out + uint64(from), j.Out + uint64(to), effects, len(rs.sources)})
	rs.sources = src.appendTo(rs.sources)
}

// Prune drops the references into acknowledged replies, and into a reply that was taken back before its Read or Write.
// It reports whether any remain.
func (j *Journal) Prune() bool {
	j.references.keep(j.Out-uint64(j.Unlogged()), j.Out)
	return len(j.references.list) > 0
}

// Verify drops the references of earlier replies whose data has changed, so that their bytes are logged. v has the state
// after so many effects of the unit under way. Verify must precede a Write unless the data is known to be as it was at
// each Read. It returns the scratch space buf.
func (j *Journal) Verify(v Values, effects int, buf []byte) []byte {
	rs, start := &j.references, j.Out-uint64(len(j.unlogged))
	kept := rs.list[:0]
	for _, r := range rs.list {
		if r.to <= j.Out {
			reply, ok := j.unlogged[r.from-start:r.to-start], false
			if buf, ok = v.Append(buf[:0], rs.sourceOf(r), len(reply)); !ok || !bytes.Equal(buf, reply) {
				continue
			}
			r.effects = effects
		}
		kept = append(kept, r)
	}
	rs.list = kept
	return buf
}

// Logged is about how many bytes a Write logs for the replies, if its own has n bytes.
func (j *Journal) Logged(n int) int {
	rs, earlier := &j.references, j.Unlogged()
	rs.keep(j.Out-uint64(earlier), j.Out+uint64(n))
	for _, r := range rs.list {
		n -= int(r.to-r.from) - referenceSize
	}
	return earlier + n + len(rs.sources)
}
