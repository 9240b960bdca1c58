package wal

import (
	"encoding/binary"
	"fmt"
)

// Cause tells what has made a unit.
type Cause uint8

const (
	// ByUnknown: the entry is of a format that does not say.
	ByUnknown Cause = iota
	// ByClient: a command, transaction or script.
	ByClient
	// ByExpiry: the search for keys whose time has come.
	ByExpiry
	// ByEviction: the data was beyond maxmemory.
	ByEviction
	// ByMigration: keys came from another shard, or were deleted after they had gone there. That is no change of the data.
	ByMigration
)

func (c Cause) String() string {
	if names := [...]string{"unknown", "client", "expiry", "eviction", "migration"}; int(c) < len(names) {
		return names[c]
	}
	return fmt.Sprintf("cause-%d", uint8(c))
}

// Origin is who or what has made a unit. Its texts are those of a client, cut to MaxOriginText.
type Origin struct {
	Cause   Cause
	User    string
	Client  string // of CLIENT SETNAME
	Address string // host:port
}

// MaxOriginText is how many bytes are logged of each text of an Origin: a client with a long name must not
// multiply what its writes take.
const MaxOriginText = 127

// Marks stand where a unit would, behind a zero in the place of its number of effects.
const (
	markOrigin    = 1
	markEncrypted = 2
)

// size is how many bytes appendTo adds.
func (o *Origin) size() int {
	return 6 + min(len(o.User), MaxOriginText) + min(len(o.Client), MaxOriginText) + min(len(o.Address), MaxOriginText)
}

func (o *Origin) appendTo(payload []byte) []byte {
	payload = append(payload, 0, markOrigin, byte(o.Cause))
	for _, text := range [...]string{o.User, o.Client, o.Address} {
		text = text[:min(len(text), MaxOriginText)]
		payload = append(binary.AppendUvarint(payload, uint64(len(text))), text...)
	}
	return payload
}

// EachUnitBy is EachUnit that tells each unit's origin as well.
func EachUnitBy(payload []byte, fn func(Origin, []Effect) error) error {
	var by Origin
	return eachUnit(payload, &by, func(effects []Effect) error { return fn(by, effects) })
}

// origin reads what follows markOrigin into o, which may be nil.
func (d *decoder) origin(o *Origin) {
	cause, user, client, address := d.uvarint(), d.bytes(), d.bytes(), d.bytes()
	if o != nil {
		*o = Origin{Cause(cause), string(user), string(client), string(address)}
	}
}
