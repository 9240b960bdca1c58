package tracking

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
)

// ClientTracking runs CLIENT TRACKING for c.
func (t *Tracker) ClientTracking(x *command.Ctx, c Client) {
	s, prefixes := &State{client: c}, [][]byte(nil)
	for i := 3; i < len(x.Args); i++ {
		more := i+1 < len(x.Args)
		switch opt := x.Args[i]; {
		case command.EqualFold(opt, "REDIRECT") && more:
			i++
			if s.redirect != nil {
				x.Out.Error("ERR A client can only redirect to a single other client")
				return
			}
			id, ok := x.Int(i)
			if !ok {
				return
			}
			if s.redirect = t.env.Find(id); s.redirect == nil {
				x.Out.Error("ERR The client ID you want redirect to does not exist")
				return
			}
		case command.EqualFold(opt, "BCAST"):
			s.bcast = true
		case command.EqualFold(opt, "OPTIN"):
			s.optIn = true
		case command.EqualFold(opt, "OPTOUT"):
			s.optOut = true
		case command.EqualFold(opt, "NOLOOP"):
			s.noLoop = true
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
		if err := s.validate(prefixes); err != nil {
			x.Out.Error("ERR " + err.Error())
			return
		}
		t.start(s, prefixes)
	case command.EqualFold(on, "OFF"):
		t.Stop(c.State())
	default:
		x.SyntaxError()
		return
	}
	x.Out.OK()
}

// validate checks whether s, with additional prefixes, may replace its client's state.
func (s *State) validate(prefixes [][]byte) error {
	old := s.client.State()
	if old == nil {
		old = &State{bcast: s.bcast}
	}
	switch {
	case s.client.Conn() == nil:
		return badTracking("CLIENT TRACKING isn't allowed for a DENY BLOCKING client")
	case !s.bcast && len(prefixes) > 0:
		return badTracking("PREFIX option requires BCAST mode to be enabled")
	case old.bcast != s.bcast:
		return badTracking("You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.")
	case s.bcast && (s.optIn || s.optOut):
		return badTracking("OPTIN and OPTOUT are not compatible with BCAST")
	case s.optIn && s.optOut:
		return badTracking("You can't specify both OPTIN mode and OPTOUT mode")
	case s.optIn && old.optOut, s.optOut && old.optIn:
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

// ClientCaching runs CLIENT CACHING for the client that has state s.
func ClientCaching(x *command.Ctx, s *State) {
	switch {
	case s == nil:
		x.Out.Error("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled")
	case command.EqualFold(x.Args[2], "YES") && !s.optIn:
		x.Out.Error("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
	case command.EqualFold(x.Args[2], "NO") && !s.optOut:
		x.Out.Error("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
	case command.EqualFold(x.Args[2], "YES"), command.EqualFold(x.Args[2], "NO"):
		s.caching = true
		x.Out.OK()
	default:
		x.SyntaxError()
	}
}

// ClientTrackingInfo runs CLIENT TRACKINGINFO for the client that has state s.
func ClientTrackingInfo(x *command.Ctx, s *State) {
	flags, prefixes := []string{"off"}, []string(nil)
	if s != nil {
		flags[0] = "on"
		for _, f := range []struct {
			set  bool
			name string
		}{{s.bcast, "bcast"}, {s.optIn, "optin"}, {s.optIn && s.caching, "caching-yes"}, {s.optOut, "optout"}, {s.optOut && s.caching, "caching-no"},
			{s.noLoop, "noloop"}, {s.broken, "broken_redirect"}} {
			if f.set {
				flags = append(flags, f.name)
			}
		}
		prefixes = slices.Sorted(maps.Keys(s.prefixes))
	}
	x.Out.Map(3)
	x.Out.BulkString("flags")
	x.Out.Set(len(flags))
	for _, f := range flags {
		x.Out.BulkString(f)
	}
	x.Out.BulkString("redirect")
	x.Out.Int(s.Redirect())
	x.Out.BulkString("prefixes")
	x.Out.BulkStrings(prefixes)
}
