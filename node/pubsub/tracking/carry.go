package tracking

import (
	"errors"
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/internal/broken"
)

// maxCarriedMemory limits the prefixes that move with a client, as State.Memory counts them.
const maxCarriedMemory = 16 << 10

// invalidateAll is the RESP3 message that makes a client drop its cache.
const invalidateAll = ">2\r\n$10\r\ninvalidate\r\n_\r\n"

// Options are the part of a State that continues on another node. The tracked keys do not.
type Options struct {
	Broadcast bool     `json:"bcast,omitempty"`
	OptIn     bool     `json:"optin,omitempty"`
	OptOut    bool     `json:"optout,omitempty"`
	NoLoop    bool     `json:"noloop,omitempty"`
	Prefixes  [][]byte `json:"prefixes,omitempty"`
}

// Portable reports whether the client with state s, which may be nil, can continue on another node.
func (s *State) Portable() bool { return s == nil || s.redirect == nil && s.memory <= maxCarriedMemory }

// Options returns the options of a portable state, which must not be nil.
func (s *State) Options() *Options {
	o := &Options{Broadcast: s.bcast, OptIn: s.optIn, OptOut: s.optOut, NoLoop: s.noLoop}
	for _, p := range slices.Sorted(maps.Keys(s.prefixes)) {
		o.Prefixes = append(o.Prefixes, []byte(p))
	}
	return o
}

// Continue turns tracking on for a client that has come from another node or link. It returns the message that must
// follow all earlier replies, whose keys are not tracked here, and precede all later ones.
func (t *Tracker) Continue(c Client, o *Options) (invalidation []byte, _ error) {
	if other := t.clients[c.ID()]; other != nil && !other.client.Closing() {
		return nil, errors.New("another tracking client has the same ID")
	}
	// CLIENT CACHING may have preceded the next command, so that one is tracked in either mode.
	t.start(&State{client: c, bcast: o.Broadcast, optIn: o.OptIn, optOut: o.OptOut, noLoop: o.NoLoop, caching: o.OptIn}, o.Prefixes)
	if c.Proto() < 3 || broken.Is(broken.CacheKept) { // RESP2 has no invalidations without REDIRECT
		return nil, nil
	}
	return []byte(invalidateAll), nil
}
