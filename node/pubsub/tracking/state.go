package tracking

import "github.com/redoubtdb/redoubt/data/acl"

// State is what CLIENT TRACKING has set for one client. It is nil while tracking is off.
type State struct {
	client   Client
	redirect Client // receives the invalidations; nil: the client itself does
	broken   bool   // redirect has disconnected
	bcast    bool
	optIn    bool
	optOut   bool
	noLoop   bool
	caching  bool // CLIENT CACHING applies to the next command
	prefixes map[string]struct{}
	memory   int64     // of prefixes
	cachedAs *acl.User // the oldest rules under which the client may have filled its cache
}

// prefixOverhead is the memory that is counted for a prefix, apart from its bytes.
const prefixOverhead = 400

// Memory estimates the size of s, which must not be nil. The client's own goroutine needs no lock for it.
func (s *State) Memory() int64 { return s.memory }

// ResetCaching ends the effect of CLIENT CACHING. s must not be nil.
func (s *State) ResetCaching() { s.caching = false }

// Redirect returns the reply to CLIENT GETREDIR: the target's ID, 0 without one, or -1 if tracking is off.
func (s *State) Redirect() int64 {
	switch {
	case s == nil:
		return -1
	case s.redirect == nil:
		return 0
	default:
		return s.redirect.ID()
	}
}

// Flags returns the tracking flags of CLIENT LIST, which are empty if tracking is off.
func (s *State) Flags() string {
	if s == nil {
		return ""
	}
	flags := "t"
	if s.broken {
		flags += "R"
	}
	if s.bcast {
		flags += "B"
	}
	return flags
}

// tracksReads reports whether the keys that the current command reads are tracked.
func (s *State) tracksReads() bool {
	switch {
	case s == nil, s.bcast:
		return false
	case s.caching:
		return !s.optOut
	default:
		return !s.optIn
	}
}
