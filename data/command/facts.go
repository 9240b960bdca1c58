package command

// What a row says about the sizes of a command's reply and effects. The engine needs both before the command runs,
// because it can neither drop the reply to a committed write nor split a unit.

// ReplyKind is what bounds the size of a command's reply. A bound that is too high costs a savepoint or a wait. One
// that is too low lets the command escape flow control.
type ReplyKind uint8

// The kinds of replies.
const (
	ReplyUnstated  ReplyKind = iota // counts as ReplyUnbounded; a write must state its kind
	ReplyShort                      // the number of its arguments; it has no stored values
	ReplyElement                    // one string or element of each key
	ReplyEnd                        // the first or last element of a key, see Command.TakesFirst
	ReplyPop                        // ReplyEnd, or with a count ReplyValues
	ReplyValues                     // the values of its keys
	ReplyRepeated                   // its key's value, once for each argument
	ReplyOld                        // ReplyShort, or with the option GET ReplyElement
	ReplyUnbounded                  // nothing that is known in advance
	ReplyQueue                      // the replies of the commands that MULTI has queued
)

// EffectsKind is what bounds the size of a command's effects. A unit that may exceed max-effects-size runs under a
// savepoint, so that it can be aborted.
type EffectsKind uint8

// The kinds of effects.
const (
	EffectsUnstated  EffectsKind = iota // it logs nothing large; a write or script must state its kind
	EffectsArguments                    // little more than its arguments
	EffectsOneValue                     // also one stored string, member or document, which always fits in an entry
	EffectsValues                       // the values of its keys
	EffectsUnbounded                    // nothing that is known in advance
	EffectsQueue                        // the effects of the commands that MULTI has queued
)

// Always is for a field of Command that tests a request, if the answer is yes whatever the arguments.
func Always([][]byte) bool { return true }
