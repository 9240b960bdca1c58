package server

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/engine"
)

// While a command waits, its connection reads on, and the read buffer may go to another connection.
func TestWaitingBatchLeavesItsReadBuffer(t *testing.T) {
	buffer := []byte("KEYS * GET a")
	b := batch{args: bytes.Fields(buffer), ends: []int{2, 4}}
	b.keepRest(1)
	copy(buffer, "other client")

	if got := fmt.Sprintf("%s", b.args); got != "[  GET a]" {
		t.Errorf("the batch has %s", got)
	}
	if !b.small(1) || !b.all(1, command.NewTable(command.Data()), engine.Fast) {
		t.Error("the rest of the batch is judged by a command that has run")
	}
}
