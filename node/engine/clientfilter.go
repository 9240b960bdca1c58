package engine

import (
	"fmt"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// clientFilter selects the clients of CLIENT LIST and CLIENT KILL. It has Valkey's options, which
// include those of Redis. Where both have an option, errors are those of Redis.
type clientFilter struct {
	conditions map[string]condition // by option; the last of a repeated option counts
	skipMe     bool
}

type condition func(*Session) bool

// matches reports whether a client is selected when me asks.
func (f *clientFilter) matches(s, me *Session) bool {
	for _, holds := range f.conditions {
		if !holds(s) {
			return false
		}
	}
	return s != me || !f.skipMe
}

// The letters that the FLAGS and CAPA options accept: Valkey's, and the flag F of CLIENT FRESH.
const (
	clientFlagLetters = "ABEFIMNOPRSTUbcdeirtux"
	clientCapaLetters = "r"
)

// parseClientFilter reads the options of CLIENT KILL, or else of CLIENT LIST.
func parseClientFilter(e *Engine, args [][]byte, kill bool) (*clientFilter, error) {
	f := &clientFilter{conditions: map[string]condition{}, skipMe: kill}
	ids := map[string]map[int64]bool{}
	for afterID := false; len(args) > 0; {
		option := strings.ToUpper(string(args[0]))
		name, negated := strings.CutPrefix(option, "NOT-")
		var holds condition
		var err error
		used := 2
		switch {
		case len(args) < 2:
			err = command.ErrSyntax
		case option == "SKIPME":
			if f.skipMe = command.EqualFold(args[1], "YES"); !f.skipMe && !command.EqualFold(args[1], "NO") {
				err = command.ErrSyntax
			}
		case name == "ID":
			if ids[option] == nil || kill && !negated { // Redis kills only the last
				ids[option] = map[int64]bool{}
			}
			set := ids[option]
			used, err = parseClientIDs(args, set, kill, negated)
			holds = func(s *Session) bool { return set[s.id] }
		default:
			holds, err = parseCondition(e, name, negated, args[1])
		}
		switch {
		case err == command.ErrSyntax && afterID && !kill:
			return nil, errClientID // Redis takes all that follows for IDs
		case err != nil:
			return nil, err
		case holds != nil:
			f.conditions[option] = func(s *Session) bool { return holds(s) != negated }
		}
		args, afterID = args[used:], option == "ID"
	}
	return f, nil
}

const errClientID command.Error = "ERR Invalid client ID"

// parseClientIDs adds the integers that follow an ID or NOT-ID option to ids. It returns how many
// arguments it has read, the option included.
func parseClientIDs(args [][]byte, ids map[int64]bool, kill, negated bool) (used int, err error) {
	const errNotPositive command.Error = "ERR client-id should be greater than 0"
	for used = 1; used < len(args); used++ {
		id, ok := resp.ParseInt(args[used])
		if !ok {
			break
		}
		if id < 1 && (kill || negated) {
			return 0, errNotPositive
		}
		ids[id] = true
	}
	switch {
	case used > 1:
		return used, nil
	case negated:
		return 0, command.ErrSyntax
	case kill:
		return 0, errNotPositive
	}
	return 0, errClientID
}

// parseCondition reads an option with one value. The caller negates the condition.
func parseCondition(e *Engine, name string, negated bool, arg []byte) (condition, error) {
	value := string(arg)
	option, filter := name, "provided" // in errors
	if negated {
		option, filter = "NOT-"+name, "NOT-"+name
	}
	switch name {
	case "ADDR", "LADDR", "IP", "NAME", "LIB-NAME", "LIB-VER":
		return func(s *Session) bool { return value != "" && s.attribute(name) == value }, nil
	case "TYPE":
		t, ok := clientType(arg)
		if !ok {
			return nil, command.Error("ERR Unknown client type '" + value + "'")
		}
		return func(s *Session) bool { return s.is(t) }, nil
	case "USER":
		account := e.Users.Account(value)
		if account == nil {
			return nil, command.Error("ERR No such user '" + value + "'")
		}
		return func(s *Session) bool { return s.account == account }, nil
	case "DB":
		db, ok := resp.ParseInt(arg)
		if !ok {
			return nil, fmt.Errorf("ERR %s is not an integer or out of range", option)
		}
		if db < 0 || db >= int64(e.ks.NumDBs()) {
			return nil, fmt.Errorf("ERR %s number should be between 0 and %d", option, e.ks.NumDBs()-1)
		}
		return func(s *Session) bool { return s.db == int(db) }, nil
	case "FLAGS":
		return hasLetters(value, clientFlagLetters, "flags", filter, (*Session).flags)
	case "CAPA":
		return hasLetters(value, clientCapaLetters, "capa", filter, (*Session).capabilities)
	}
	switch option {
	case "MAXAGE":
		return secondsSince(e, arg, "maxage", func(s *Session) time.Duration { return s.created })
	case "IDLE":
		return secondsSince(e, arg, "idle", func(s *Session) time.Duration { return s.lastActive })
	}
	return nil, command.ErrSyntax
}

// hasLetters selects the clients that have all wanted letters, each of which must be a known one.
func hasLetters(wanted, known, what, filter string, of func(*Session) string) (condition, error) {
	if strings.Trim(wanted, known) != "" {
		return nil, fmt.Errorf("ERR Unknown %s found in the %s filter: %s", what, filter, wanted)
	}
	var distinct []rune // wanted may be long
	for _, letter := range known {
		if strings.ContainsRune(wanted, letter) {
			distinct = append(distinct, letter)
		}
	}
	return func(s *Session) bool { return strings.Trim(string(distinct), of(s)) == "" }, nil
}

// secondsSince selects the clients for which at least arg seconds have passed since an event.
func secondsSince(e *Engine, arg []byte, what string, event func(*Session) time.Duration) (condition, error) {
	least, ok := resp.ParseInt(arg)
	switch {
	case !ok:
		return nil, fmt.Errorf("ERR %s is not an integer or out of range", what)
	case least < 1:
		return nil, fmt.Errorf("ERR %s should be greater than 0", what)
	}
	now := time.Since(e.stats.Started)
	return func(s *Session) bool { return int64((now - event(s)).Seconds()) >= least }, nil
}

// attribute is the text that a filter option compares; empty if the client has none.
func (s *Session) attribute(option string) string {
	switch option {
	case "ADDR":
		return s.peer.Addr
	case "LADDR":
		return s.peer.Local
	case "IP":
		host := s.peer.Addr[:max(0, strings.LastIndexByte(s.peer.Addr, ':'))]
		return strings.Trim(host, "[]")
	case "NAME":
		return s.name
	case "LIB-NAME":
		return s.libName
	}
	return s.libVer
}

// capabilities are the letters of what the client has claimed with CLIENT CAPA.
func (s *Session) capabilities() string {
	if s.followsRedirects {
		return "r"
	}
	return ""
}

// A client's type. Of Redis's others, masters and replicas, there are none.
type typeOfClient uint8

const (
	typeNormal typeOfClient = iota
	typePubSub
	typeReplication
)

func clientType(name []byte) (t typeOfClient, ok bool) {
	switch strings.ToLower(string(name)) {
	case "normal":
		return typeNormal, true
	case "pubsub":
		return typePubSub, true
	case "master", "primary", "replica", "slave":
		return typeReplication, true
	}
	return 0, false
}

func (s *Session) is(t typeOfClient) bool {
	if s.subscribed.Load() {
		return t == typePubSub
	}
	return t == typeNormal
}
