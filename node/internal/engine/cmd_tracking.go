package engine

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/node/command"
)

func clientTracking(x *command.Ctx) {
	s, t, prefixes := SessionOf(x), &tracked{}, [][]byte(nil)
	for i := 3; i < len(x.Args); i++ {
		more := i+1 < len(x.Args)
		switch opt := x.Args[i]; {
		case command.EqualFold(opt, "REDIRECT") && more:
			i++
			if t.redirect != nil {
				x.Out.Error("ERR A client can only redirect to a single other client")
				return
			}
			id, ok := x.Int(i)
			if !ok {
				return
			}
			if t.redirect = s.e.clientByID(id); t.redirect == nil {
				x.Out.Error("ERR The client ID you want redirect to does not exist")
				return
			}
		case command.EqualFold(opt, "BCAST"):
			t.bcast = true
		case command.EqualFold(opt, "OPTIN"):
			t.optIn = true
		case command.EqualFold(opt, "OPTOUT"):
			t.optOut = true
		case command.EqualFold(opt, "NOLOOP"):
			t.noLoop = true
		case command.EqualFold(opt, "PREFIX") && more:
			i++
			prefixes = append(prefixes, x.Args[i])
		default:
			x.SyntaxError()
			return
		}
	}
	switch on := x.Args[2]; {
	case command.EqualFold(on, "ON"):
		if err := s.mayTrack(t, prefixes); err != nil {
			x.Out.Error("ERR " + err.Error())
			return
		}
		s.track(t, prefixes)
	case command.EqualFold(on, "OFF"):
		s.stopTracking()
	default:
		x.SyntaxError()
		return
	}
	x.Out.OK()
}

// mayTrack says what speaks against t as the next state of a client.
func (s *Session) mayTrack(t *tracked, prefixes [][]byte) error {
	old := s.tracking
	if old == nil {
		old = &tracked{bcast: t.bcast}
	}
	switch {
	case s.client == nil:
		return badTracking("CLIENT TRACKING isn't allowed for a DENY BLOCKING client")
	case !t.bcast && len(prefixes) > 0:
		return badTracking("PREFIX option requires BCAST mode to be enabled")
	case old.bcast != t.bcast:
		return badTracking("You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.")
	case t.bcast && (t.optIn || t.optOut):
		return badTracking("OPTIN and OPTOUT are not compatible with BCAST")
	case t.optIn && t.optOut:
		return badTracking("You can't specify both OPTIN mode and OPTOUT mode")
	case t.optIn && old.optOut, t.optOut && old.optIn:
		return badTracking("You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode.")
	}
	for i, p := range prefixes {
		for _, q := range slices.Sorted(maps.Keys(old.prefixes)) {
			if overlap(p, []byte(q)) {
				return badTracking(fmt.Sprintf("Prefix '%s' overlaps with an existing prefix '%s'. Prefixes for a single client must not overlap.", p, q))
			}
		}
		for _, q := range prefixes[i+1:] {
			if overlap(p, q) {
				return badTracking(fmt.Sprintf("Prefix '%s' overlaps with another provided prefix '%s'. Prefixes for a single client must not overlap.", p, q))
			}
		}
	}
	return nil
}

// badTracking is why CLIENT TRACKING is refused.
type badTracking string

func (b badTracking) Error() string { return string(b) }

func overlap(a, b []byte) bool { return bytes.HasPrefix(a, b) || bytes.HasPrefix(b, a) }

// clientByID is a client that is connected; nil: there is none of the number.
func (e *Engine) clientByID(id int64) *Session {
	for s := range e.clients {
		if s.id == id && !s.leaves() {
			return s
		}
	}
	return nil
}

func clientCaching(x *command.Ctx) {
	t := SessionOf(x).tracking
	switch {
	case t == nil:
		x.Out.Error("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled")
	case command.EqualFold(x.Args[2], "YES") && !t.optIn:
		x.Out.Error("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
	case command.EqualFold(x.Args[2], "NO") && !t.optOut:
		x.Out.Error("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
	case command.EqualFold(x.Args[2], "YES"), command.EqualFold(x.Args[2], "NO"):
		t.caching = true
		x.Out.OK()
	default:
		x.SyntaxError()
	}
}

// redirection is whom the client is told by, 0: by itself, -1: it tracks nothing.
func (s *Session) redirection() int64 {
	switch t := s.tracking; {
	case t == nil:
		return -1
	case t.redirect == nil:
		return 0
	default:
		return t.redirect.id
	}
}

func clientTrackingInfo(x *command.Ctx) {
	s := SessionOf(x)
	flags, prefixes := []string{"off"}, []string(nil)
	if t := s.tracking; t != nil {
		flags[0] = "on"
		for _, f := range []struct {
			set  bool
			name string
		}{{t.bcast, "bcast"}, {t.optIn, "optin"}, {t.optIn && t.caching, "caching-yes"}, {t.optOut, "optout"}, {t.optOut && t.caching, "caching-no"},
			{t.noLoop, "noloop"}, {t.broken, "broken_redirect"}} {
			if f.set {
				flags = append(flags, f.name)
			}
		}
		prefixes = slices.Sorted(maps.Keys(t.prefixes))
	}
	x.Out.Map(3)
	x.Out.BulkString("flags")
	x.Out.Set(len(flags))
	for _, f := range flags {
		x.Out.BulkString(f)
	}
	x.Out.BulkString("redirect")
	x.Out.Int(s.redirection())
	x.Out.BulkString("prefixes")
	x.Out.BulkStrings(prefixes)
}
