package scripting

import (
	"container/list"

	"github.com/redoubtdb/redoubt/node/script"
)

const (
	// maxCompiled bounds the memory of compiled scripts, which for a short one is many times its source.
	maxCompiled = 8 << 20
	// compiledEntry is what a compiled script takes apart from its code.
	compiledEntry = 256
)

// compiledSet has the compiled forms of the most recently used scripts.
type compiledSet struct {
	bySHA map[string]*list.Element // of *script.Script
	order list.List                // most recently used first
	bytes int
}

func newCompiledSet() *compiledSet { return &compiledSet{bySHA: map[string]*list.Element{}} }

// use returns a script, or nil, and makes it the most recently used.
func (s *compiledSet) use(sha string) *script.Script {
	el := s.bySHA[sha]
	if el == nil {
		return nil
	}
	s.order.MoveToFront(el)
	return el.Value.(*script.Script)
}

// add adds a new script, and returns the names of those that have made room for it.
func (s *compiledSet) add(sc *script.Script) (dropped []string) {
	s.bySHA[sc.SHA] = s.order.PushFront(sc)
	s.bytes += compiledEntry + sc.Size()
	for s.bytes > maxCompiled && s.order.Len() > 1 {
		sha := s.order.Back().Value.(*script.Script).SHA
		s.remove(sha)
		dropped = append(dropped, sha)
	}
	return dropped
}

func (s *compiledSet) remove(sha string) {
	if el := s.bySHA[sha]; el != nil {
		s.bytes -= compiledEntry + s.order.Remove(el).(*script.Script).Size()
		delete(s.bySHA, sha)
	}
}
