package sink

import (
	"errors"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// Mode is what happens to a shard's data when a connection becomes its importer.
type Mode string

// The modes.
const (
	IfEmpty Mode = ""        // it stays, and a new import is refused if there is any
	Keep    Mode = "KEEP"    // it stays
	Replace Mode = "REPLACE" // it is dropped, with the positions
)

// Status returns the positions of the shard that must own slots, or nil if it is not importing.
func Status(conn *wire.Conn, slots slot.Set) (map[string]string, error) {
	have, err := (&Sink{slots: slots}).ask(conn, "STATUS", IfEmpty)
	return unstamped(have), err
}

// Resume makes conn the importer of an importing shard, whoever it was, and returns the positions.
func Resume(conn *wire.Conn, slots slot.Set, mode Mode) (map[string]string, error) {
	have, err := (&Sink{slots: slots}).ask(conn, "RESUME", mode)
	return unstamped(have), err
}

// End opens the shard whose importer conn is.
func End(conn *wire.Conn) error {
	_, err := conn.Do("IMPORT", "END")
	return explain(err)
}

// Release opens a shard as it is, if it is importing.
func Release(conn *wire.Conn) error {
	_, err := conn.Do("IMPORT", "END", "FORCE")
	if err = explain(err); errors.Is(err, ErrNoImport) {
		return nil
	}
	return err
}
