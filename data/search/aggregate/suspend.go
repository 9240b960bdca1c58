package aggregate

// Suspended are cursors that were closed by a unit that may yet be rolled back.
type Suspended map[int64]*cursor

// Suspend is DropIndex that moves the cursors to kept.
func (t *Cursors) Suspend(index string, kept Suspended) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, c := range t.open {
		if c.owner.Index == index {
			kept[id] = c
			t.remove(id)
		}
	}
}

// Resume opens suspended cursors again.
func (t *Cursors) Resume(kept Suspended) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, c := range kept {
		t.open[id] = c
		t.memory += c.memory
	}
}
