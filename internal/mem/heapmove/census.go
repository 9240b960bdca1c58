package heapmove

// census counts the objects in spans, and decides which spans to empty. It takes 6 bytes for each page.
type census struct {
	classes map[uint32]*class // by classID
	chunks  map[uintptr]*[chunkPages]span
	// others are the objects of each size that the walk has not met.
	others  map[int]int
	emptied int64 // bytes
}

const chunkPages = 512

type class struct {
	layout
	objects int
	spans   []int // by their number of objects
	quota   []int // how many of those are yet to be chosen
}

type span struct {
	class   classID
	objects uint16
	fate    fate
}

type fate uint8

const (
	undecided fate = iota
	emptying
	staying
)

func newCensus(objects map[int]int) *census {
	return &census{classes: map[uint32]*class{}, chunks: map[uintptr]*[chunkPages]span{}, others: objects}
}

func (c *census) find(id classID, address uintptr) (*class, *span) {
	k := c.classes[uint32(id)]
	if k == nil {
		l := id.layout()
		k = &class{layout: l, spans: make([]int, l.slots+1), quota: make([]int, l.slots+1)}
		c.classes[uint32(id)] = k
	}
	page := k.firstPage(address)
	chunk := c.chunks[page/chunkPages]
	if chunk == nil {
		chunk = new([chunkPages]span)
		c.chunks[page/chunkPages] = chunk
	}
	s := &chunk[page%chunkPages]
	if s.class != id { // it is new, or the runtime has reused the page
		*s = span{class: id}
	}
	return k, s
}

func (c *census) count(id classID, address uintptr) {
	k, s := c.find(id, address)
	if int(s.objects) == k.slots {
		return
	}
	if s.objects > 0 {
		k.spans[s.objects]--
	}
	s.objects++
	k.spans[s.objects]++
	k.objects++
}

// plan ends the counting, and returns the size of the spans to empty.
func (c *census) plan() (bytes int64) {
	for _, k := range c.classes {
		c.others[k.size] -= k.objects
	}
	for _, k := range c.classes {
		vacant := -max(c.others[k.size], 0) // they may be in slots that seem vacant
		for objects, spans := range k.spans {
			vacant += spans * (k.slots - objects)
		}
		surplus := max(vacant, 0) / k.slots
		bytes += int64(surplus*k.pages) * pageSize
		for objects, spans := range k.spans {
			k.quota[objects] = min(spans, surplus)
			surplus -= k.quota[objects]
		}
	}
	return bytes
}

// leaves reports whether an object should move, and counts it as gone if so.
func (c *census) leaves(id classID, address uintptr) bool {
	k, s := c.find(id, address)
	if s.fate == undecided && k.quota[s.objects] > 0 {
		k.quota[s.objects]--
		s.fate = emptying
	}
	if s.fate != emptying {
		return false
	}
	if s.objects--; s.objects == 0 {
		s.fate = staying
		c.emptied += int64(k.pages) * pageSize
	}
	return true
}

// arrived notes the place of a copy.
func (c *census) arrived(id classID, address uintptr) {
	_, s := c.find(id, address)
	s.fate = staying
}
