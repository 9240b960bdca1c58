package command

// Flags say how a command behaves, as in Redis's COMMAND INFO.
type Flags uint64

// The flags, in the order COMMAND INFO lists them.
const (
	Write           Flags = 1 << iota // may change data
	ReadOnly                          // reads data, never changes it
	DenyOOM                           // refused when memory is over its limit
	Admin                             // administration
	PubSub                            // publish/subscribe
	NoScript                          // not from scripts
	Blocking                          // may block the client
	Loading                           // allowed while the data is being loaded
	Stale                             // allowed on a replica that is behind
	SkipMonitor                       // not shown to MONITOR
	SkipSlowlog                       // not recorded in the slow log
	Asking                            // allowed in an importing slot
	Fast                              // O(1) or O(log N)
	NoAuth                            // allowed before authentication
	MayReplicate                      // not a write, but held up like one by CLIENT PAUSE
	NoMandatoryKeys                   // keys are optional
	NoAsyncLoading                    // not while a replica loads in the background
	NoMulti                           // not inside MULTI
	MovableKeys                       // keys cannot be found by First, Last and Step; set by NewTable
	AllowBusy                         // allowed while a script runs

	// Clients are not told these.

	InMulti     // acts at once inside MULTI, where others are queued
	RunScript   // runs a script, and is judged by what that declares
	RunFunction // that script is a function of a library
	RunQueue    // runs what MULTI has queued, and is judged by that
	Aside       // needs no data, and is answered while another command takes its time
	Listening   // may be sent by who listens to channels in RESP2, and could not tell other replies from messages
	Alive       // tells whether the node is of use: refused until it has met a primary, and never after

	// Scheduling and flow control.

	Brief        // takes next to no time, although Redis does not flag it as Fast
	SkipBudget   // never waits for reply memory: it sets up a connection or helps in a shortage, and answers a few kilobytes at most
	GrowsSession // adds watched keys or subscriptions to its session's memory
	Expands      // afterwards, a key may name a value that is larger by more than the arguments
	NoCount      // returns stream entries, but has no option COUNT
	FewByDefault // returns few stream entries unless COUNT says otherwise
	BlockOption  // is Blocking only with the option BLOCK

	// Where it runs.

	ShowsData     // depends on keys or function libraries although it is not ReadOnly, so it can be stale
	NeedsShard    // is about the shard's data or scripts although it neither reads nor writes keys, so it belongs on the primary
	NeedsHandover // is held during a planned failover, because a primary logs it and a replica does not
	NeedsOneView  // is held while the nodes may disagree about the topology

	// Sessions, and their resumption after a failover.

	OpensQueue    // begins a transaction
	SendsScript   // its first argument is the source of the script that it runs
	LoadsScript   // its last argument is the source of a script that it caches and logs
	ChangesPushes // changes what is pushed to the client, which a rollback cannot undo
	SecretReply   // its reply must not be logged, as if it were Admin
	Repeatable    // may run twice although it is Admin

	// Imports and live restores.

	DuringImport // a write that is allowed while an import or an export's stop refuses all others
	NoImport     // a write that no import may apply
	Propagated   // not a write, but Redis sends it to its replicas, so an import applies it
	OtherDB      // also writes its key in another database

	// Auditing and statistics. An Admin command is audited unless it is Polled.

	Audited      // audited although it is not Admin: it drops all data or changes every client's code
	Polled       // only its denial is audited: monitoring sends it all day, or it carries data as a write does
	SkipActivity // does not count as use of the node, because agents probe with it

	// Dialects.

	KeepsArrays // in Valkey's dialect, its reply has the same form in RESP3 as in RESP2
)

var flagNames = [...]string{
	"write", "readonly", "denyoom", "admin", "pubsub", "noscript", "blocking",
	"loading", "stale", "skip_monitor", "skip_slowlog", "asking", "fast",
	"no_auth", "may_replicate", "no_mandatory_keys", "no_async_loading",
	"no_multi", "movablekeys", "allow_busy",
}

// Names are the set flags' names in Redis's words and order.
func (f Flags) Names() []string { return bitNames(uint32(f), flagNames[:]) }

// Cat is a set of ACL categories.
type Cat uint32

// The ACL categories, in the order COMMAND INFO lists them.
const (
	CatKeyspace Cat = 1 << iota
	CatRead
	CatWrite
	CatSet
	CatSortedSet
	CatList
	CatHash
	CatString
	CatBitmap
	CatHyperLogLog
	CatGeo
	CatStream
	CatPubSub
	CatAdmin
	CatFast
	CatSlow
	CatBlocking
	CatDangerous
	CatConnection
	CatTransaction
	CatScripting
	CatJSON
	CatSearch
)

var catNames = [...]string{
	"keyspace", "read", "write", "set", "sortedset", "list", "hash", "string",
	"bitmap", "hyperloglog", "geo", "stream", "pubsub", "admin", "fast", "slow",
	"blocking", "dangerous", "connection", "transaction", "scripting", "json", "search",
}

// Names are the categories' names in Redis's order, without the leading "@".
func (c Cat) Names() []string { return bitNames(uint32(c), catNames[:]) }

// CatByName returns the category of a name, in any case and without the
// leading "@".
func CatByName(name []byte) (Cat, bool) {
	for i, n := range catNames {
		if EqualFold(name, n) {
			return 1 << i, true
		}
	}
	return 0, false
}

// CatNames are all categories' names, in Redis's order.
func CatNames() []string { return append([]string(nil), catNames[:]...) }

// implied are the categories that follow from a command's flags; rows name
// only the others.
func (f Flags) implied(c Cat) Cat {
	if f&Write != 0 {
		c |= CatWrite
	}
	// Scripts are judged by what they call.
	if f&ReadOnly != 0 && c&CatScripting == 0 {
		c |= CatRead
	}
	if f&Admin != 0 {
		c |= CatAdmin | CatDangerous
	}
	if f&PubSub != 0 {
		c |= CatPubSub
	}
	if f&Blocking != 0 {
		c |= CatBlocking
	}
	if f&Fast != 0 {
		return c | CatFast
	}
	return c | CatSlow
}

// KeyFlags say what a command does with a key.
type KeyFlags uint16

// The key flags, in the order COMMAND INFO lists them. The first four say what
// happens to the key as a whole, the next four what happens to its content.
const (
	KeyRO            KeyFlags = 1 << iota // read
	KeyRW                                 // read and changed
	KeyOW                                 // overwritten
	KeyRM                                 // removed
	KeyAccess                             // content is returned or used
	KeyUpdate                             // content is updated
	KeyInsert                             // content is added, never replaced
	KeyDelete                             // content is deleted
	KeyNot                                // not a key, though it decides the slot
	KeyIncomplete                         // the spec does not find every key
	KeyVariableFlags                      // the flags depend on the arguments
)

var keyFlagNames = [...]string{
	"RO", "RW", "OW", "RM", "access", "update", "insert", "delete",
	"not_key", "incomplete", "variable_flags",
}

// Names are the set flags' names in Redis's words and order.
func (k KeyFlags) Names() []string { return bitNames(uint32(k), keyFlagNames[:]) }

func bitNames(bits uint32, names []string) []string {
	var out []string
	for i, n := range names {
		if bits&(1<<i) != 0 {
			out = append(out, n)
		}
	}
	return out
}
