package relay

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// Who waits for an answer when a relay ends has it, and then the end.
func TestDrainWaitsForAnswers(t *testing.T) { bubble.Test(t, drainWaitsForAnswers) }

func drainWaitsForAnswers(t *testing.T) {
	id, err := channel.NewIdentity()
	if err != nil {
		t.Fatal(err)
	}
	asked, answer := make(chan error), make(chan struct{})
	node := func(raw net.Conn) {
		nc := tls.Server(raw, id.Accepting(func(string) bool { return true }))
		defer raw.Close()
		_, err := channel.Receive(nc)
		if err == nil {
			err = channel.Answer(nc, "")
		}
		if err == nil {
			_, err = io.ReadFull(nc, make([]byte, len("PING\r\n")))
		}
		asked <- err
		<-answer
		_, err = (&channel.Framed{Conn: nc}).Write([]byte("+PONG\r\n"))
		asked <- err
		_, _ = io.Copy(io.Discard, nc)
	}
	client, r := overPipes(t, node, func(context.Context) (Target, error) {
		return Target{Addr: "node:1", Key: id.Key(), Over: goesOn}, nil
	})
	time.Sleep(time.Second) // the relay orders requests and replies by their time
	if _, err := io.WriteString(client, "PING\r\n"); err != nil {
		t.Fatal(err)
	}
	if err := <-asked; err != nil {
		t.Fatal(err)
	}
	drained := make(chan error)
	go func() { drained <- r.Drain(t.Context()) }()
	select {
	case err := <-drained:
		t.Errorf("drained while a client waits: %v", err)
		return
	case <-time.After(Patience):
	}
	close(answer)
	if b, err := io.ReadAll(client); string(b) != "+PONG\r\n" || err != nil {
		t.Errorf("the client was answered %q, %v", b, err)
	}
	if err := <-asked; err != nil {
		t.Error(err)
	}
	if err := <-drained; err != nil {
		t.Error(err)
	}
}
