package engine

import (
	"errors"

	"github.com/redoubtdb/redoubt/node/internal/pubsub"
)

// State is what a client has set, for another node to go on with.
type State struct {
	User     string    `json:"user,omitempty"` // whom it is logged in as; "": nobody
	DB       int       `json:"db,omitempty"`
	Proto    int       `json:"proto"`
	Name     string    `json:"name,omitempty"`
	LibName  string    `json:"lib_name,omitempty"`
	LibVer   string    `json:"lib_ver,omitempty"`
	ReadOnly bool      `json:"readonly,omitempty"`
	Silent   bool      `json:"silent,omitempty"` // CLIENT REPLY OFF
	NoEvict  bool      `json:"no_evict,omitempty"`
	NoTouch  bool      `json:"no_touch,omitempty"`
	Fresh    Freshness `json:"fresh,omitempty"`
	// Listens are the names that it listens to, by their kind. Proto is then larger by listening.
	Listens [][][]byte `json:"listens,omitempty"`
}

// listening makes a node that knows nothing of subscriptions refuse a client that has some: it would
// wait there for ever.
const listening = 10

// kinds are all that a client listens to.
var kinds = []pubsub.Kind{pubsub.Channel, pubsub.Pattern, pubsub.Shard}

// State returns what the client has set. False: it has begun what only this node can end, as a
// transaction. The lock is not held.
func (s *Session) State() (State, bool) {
	s.e.lock.Lock()
	defer s.e.lock.Unlock()
	if s.over.Load() || s.tx != nil || len(s.watching) > 0 || s.monitors || s.tracking != nil || s.waited != nil || s.e.Frozen() == s || s.reply != replyOn && s.reply != replyOff {
		return State{}, false
	}
	st := State{
		DB: s.db, Proto: s.proto, Name: s.name, LibName: s.libName, LibVer: s.libVer,
		ReadOnly: s.readonly, Silent: s.reply == replyOff, NoEvict: s.noEvict.Load(), NoTouch: s.noTouch, Fresh: s.fresh,
	}
	if s.subscribed.Load() {
		st.Proto += listening
		for _, k := range kinds {
			var names [][]byte
			for _, name := range s.e.listeners.Of(s, k) {
				names = append(names, []byte(name))
			}
			st.Listens = append(st.Listens, names)
		}
	}
	if s.authenticated {
		st.User = s.user().Name()
	}
	return st, true
}

// errOtherUser: the user does not exist here.
var errOtherUser = errors.New("the client's user is not known here")

// Continue makes the session of a client that is new here what it was on another node.
func (s *Session) Continue(st State) error {
	s.e.lock.Lock()
	defer s.e.lock.Unlock()
	if st.User != "" {
		a := s.e.Users.all[st.User]
		if a == nil {
			return errOtherUser
		}
		s.account, s.authenticated = a, true
	}
	if st.Listens != nil {
		st.Proto -= listening
	}
	if st.DB < 0 || st.DB >= s.e.ks.NumDBs() || st.Proto != 2 && st.Proto != 3 || len(st.Listens) > len(kinds) || st.Fresh > freshOff {
		return errors.New("the client has set what is not known here")
	}
	s.db, s.proto, s.name, s.libName, s.libVer, s.readonly = st.DB, st.Proto, st.Name, st.LibName, st.LibVer, st.ReadOnly
	s.noEvict.Store(st.NoEvict)
	s.noTouch, s.fresh = st.NoTouch, st.Fresh
	if st.Silent {
		s.reply = replyOff
	}
	for k, names := range st.Listens {
		for _, name := range names {
			s.e.listeners.Subscribe(s, pubsub.Kind(k), string(name))
		}
	}
	s.subscriptionsChanged()
	if !s.mayHearAll() {
		return errChannelTaken
	}
	return nil
}

// StopListening ends the client's subscriptions without a word: it goes on with them elsewhere. The
// lock is not held.
func (s *Session) StopListening() {
	s.forgetSubscriptions()
	s.subscribed.Store(false)
}
