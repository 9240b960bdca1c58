package respreply

import (
	"errors"
	"strings"
)

// Code returns the first word of the error reply in err, such as "MOVED", or "" if err holds no reply.
func Code(err error) string {
	reply, _ := errors.AsType[Error](err)
	code, _, _ := strings.Cut(string(reply), " ")
	return code
}

// Phrase identifies an error reply that has no code of its own, and cannot get one because Redis or a released version
// of Redoubt sends it. Give any new reply that a program acts on a code instead.
type Phrase string

// Replies whose wording Redis defines.
const (
	NoSuchDatabase Phrase = "out of range" // in reply to SELECT
	NoSuchKey      Phrase = "ERR no such key"
	TooManyClients Phrase = "max number of clients"
	SaveFailed     Phrase = "BGSAVE failed"
	IndexExists    Phrase = "Index already exists"
	AliasExists    Phrase = "Alias already exists"

	ValkeyIndexExists Phrase = "in database 0 already exists"
	CannotSkipKeys    Phrase = "SKIPINITIALSCAN cannot leave out existing keys"
)

// Replies of Redoubt that released tools recognize by their wording, which nodes must therefore keep.
const (
	SlotNotServed  Phrase = "slot is not served by this shard"
	Standby        Phrase = "against a standby cluster" // within a READONLY reply, which is the code that Redis clients know
	DivergedOnBusy Phrase = " gets BUSYKEY"             // within a DIVERGED reply
)

// In reports whether err holds an error reply with the phrase. Text that callers have wrapped around it does not count.
func (p Phrase) In(err error) bool {
	reply, _ := errors.AsType[Error](err)
	return strings.Contains(string(reply), string(p))
}
