package keyspace

// ReadByAll is the highest ID up to which every group has read; MaxStreamID when there is no group.
func (s *Stream) ReadByAll() StreamID {
	read := MaxStreamID
	s.EachGroup(func(g *StreamGroup) bool {
		if g.lastID.Less(read) {
			read = g.lastID
		}
		return true
	})
	return read
}

// PendingInAny reports whether an entry is pending in some group.
func (s *Stream) PendingInAny(id StreamID) (pending bool) {
	s.EachGroup(func(g *StreamGroup) bool {
		pending = getOrdered(&g.pending, id) != nil
		return !pending
	})
	return pending
}

// TrimPending is Trim that also returns those of the removed entries that are pending in some group. As in
// Redis, an approximate one is exact but for its Limit.
func (s *Stream) TrimPending(t StreamTrim) (removed int64, pending []StreamID) {
	removed = s.trimEach(t, MaxStreamID, false, func(id StreamID) bool {
		if s.PendingInAny(id) {
			pending = append(pending, id)
		}
		return true
	})
	return removed, pending
}

// TrimAcked is Trim of only those entries that every group has read and acknowledged, the oldest first. gaps
// says that one went from behind another that stays. As in Redis it ends with the first block that Trim would
// not remove whole, unless allBlocks is set.
func (s *Stream) TrimAcked(t StreamTrim, allBlocks bool) (removed int64, gaps bool) {
	spared := false
	removed = s.trimEach(t, s.ReadByAll(), allBlocks, func(id StreamID) bool {
		if s.PendingInAny(id) {
			spared = true
			return false
		}
		gaps = spared
		return true
	})
	return removed, gaps
}

// trimEach trims entry by entry: those up to last of which goes says so.
func (s *Stream) trimEach(t StreamTrim, last StreamID, allBlocks bool, goes func(StreamID) bool) (removed int64) {
	var emptied []StreamID
	eachOrdered(&s.blocks, func(master StreamID, block *streamBlock) bool {
		s.openBlock(block)
		live, _ := block.counts()
		if last.Less(master) || !t.ByID && s.length <= t.MaxLen || t.Limit > 0 && removed+live > t.Limit {
			return false
		}
		whole := s.wholeBlockGoes(t, master, *block, live)
		n := s.trimBlock(t, master, block, func(id StreamID) bool { return !last.Less(id) && goes(id) })
		if removed += n; whole && n == live {
			emptied = append(emptied, master)
		}
		return whole || allBlocks
	})
	for _, master := range emptied {
		s.removeBlock(master)
	}
	if removed > 0 {
		s.findFirst()
	}
	s.reckon()
	return removed
}
