package keyspace

import "github.com/redoubtdb/redoubt/internal/mem/heapmove"

// movedStreamMax is the size of the largest stream whose box moves. It bounds the time of adoptParts.
const movedStreamMax = 64 << 10

// adoptParts makes the parts of a stream refer to s, which is a shallow copy of it.
func (s *Stream) adoptParts() {
	total := &s.parts
	s.blocks.total, s.groups.total = total, total
	s.EachGroup(func(g *StreamGroup) bool {
		if g.stream, g.pending.total, g.consumers.total = s, total, total; g.byTime != nil {
			g.byTime.total = total
		}
		g.EachConsumer(func(c *StreamConsumer) bool {
			c.pending.total = total
			return true
		})
		return true
	})
	if ps := s.producers; ps != nil {
		ps.byName.total, ps.byAge.total = total, total
		eachOrdered(&ps.byName, func(_ []byte, p **producer) bool {
			(*p).byIID.total, (*p).byAge.total = total, total
			return true
		})
	}
}

func (s *Stream) defragment(m *heapmove.Mover) {
	defragmentOrdered(m, &s.blocks, func(_ *StreamID, b *streamBlock) { *b = heapmove.Plain(m, *b) })
	defragmentOrdered(m, &s.groups, func(name *[]byte, g **StreamGroup) {
		*g = heapmove.Struct(m, *g)
		(*g).defragment(m)
		*name = (*g).name
	})
	if s.producers = heapmove.Struct(m, s.producers); s.producers != nil {
		s.producers.defragment(m)
	}
}

func (g *StreamGroup) defragment(m *heapmove.Mover) {
	g.name, g.numbers, g.free = heapmove.Plain(m, g.name), heapmove.Traced(m, g.numbers), heapmove.Plain(m, g.free)
	defragmentOrdered(m, &g.pending, nil)
	defragmentOrdered(m, &g.consumers, func(name *[]byte, place **StreamConsumer) {
		c := heapmove.Struct(m, *place)
		c.name = heapmove.Plain(m, c.name)
		*name, *place, g.numbers[c.number] = c.name, c, c
		defragmentOrdered(m, &c.pending, nil)
	})
	if g.byTime = heapmove.Struct(m, g.byTime); g.byTime != nil {
		defragmentOrdered(m, g.byTime, nil)
	}
}

func (ps *streamProducers) defragment(m *heapmove.Mover) {
	visited := func(**producerRecord, *struct{}) {}
	defragmentOrdered(m, &ps.byAge, visited)
	defragmentOrdered(m, &ps.byName, func(name *[]byte, place **producer) {
		p := heapmove.Struct(m, *place)
		if p != *place {
			eachOrdered(&p.byAge, func(r *producerRecord, _ *struct{}) bool {
				r.of = p
				return true
			})
		}
		p.name = heapmove.Plain(m, p.name)
		*name, *place = p.name, p
		defragmentOrdered(m, &p.byAge, visited)
		defragmentOrdered(m, &p.byIID, func(iid *[]byte, place **producerRecord) {
			r := heapmove.Struct(m, *place)
			if r != *place {
				r.replaceIn(&p.byAge)
				r.replaceIn(&ps.byAge)
			}
			r.iid = heapmove.Plain(m, r.iid)
			*iid, *place = r.iid, r
		})
	})
}

// replaceIn puts the copy of a record in the place of its original.
func (r *producerRecord) replaceIn(byAge *ordered[*producerRecord, struct{}]) {
	c, i, _ := placeOrdered(byAge, r)
	byAge.chunks[c][i].key = r
}
