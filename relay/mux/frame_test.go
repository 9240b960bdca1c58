package mux

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

// Frames of stream 1. Nodes and relays of different versions must agree on these bytes.
const (
	opens    = "\x01\x00\x00\x00\x01\x00\x00\x00\x00"
	saysHi   = "\x00\x00\x00\x00\x01\x00\x00\x00\x02hi"
	credits  = "\x02\x00\x00\x00\x01\x00\x08\x00\x00"
	finishes = "\x03\x00\x00\x00\x01\x00\x00\x00\x00"
	closes   = "\x04\x00\x00\x00\x01\x00\x00\x00\x00"
	beats    = "\x05\x00\x00\x00\x00\x00\x00\x00\x00"
	leaves   = "\x06\x00\x00\x00\x00\x00\x00\x00\x00"

	conversation = opens + saysHi + beats + credits + saysHi + finishes + closes + saysHi + leaves
)

var violations = map[string]string{
	"an unknown kind":      "\x07" + beats[1:],
	"a huge frame":         opens + saysHi[:5] + "\xff\xff\xff\xff",
	"an empty data frame":  opens + "\x00" + opens[1:],
	"data before opening":  saysHi,
	"a reused stream":      opens + closes + opens,
	"data after finishing": opens + finishes + saysHi,
	"too much credit":      opens + credits + credits,
}

// feed gives a link its input in pieces, and describes its streams.
func feed(input []byte, piece int) (described string, _ error) {
	var streams []*Stream
	l := unserved(func(s *Stream) { streams = append(streams, s) })
	for b := range slices.Chunk(input, piece) {
		if !l.receive(b, nil) {
			break
		}
	}
	for _, s := range streams {
		described += fmt.Sprintln(s.state.id, string(s.state.input.unread()), s.state.credit, s.state.complete, s.state.ended == errClosedByPeer)
	}
	return described, l.err
}

func TestFrames(t *testing.T) {
	if got, err := feed([]byte(conversation), 1); got != "1 hihi 589824 true true\n" || !errors.Is(err, errClosed) {
		t.Errorf("%q, %v", got, err)
	}
	for name, input := range violations {
		if _, err := feed([]byte(input), 100); !errors.Is(err, errProtocol) {
			t.Errorf("%s: %v", name, err)
		}
	}
	full := frame{stream: 1, size: minWindow, data: make([]byte, minWindow)}.appendTo([]byte(opens))
	if _, err := feed(full, 100); err != nil {
		t.Errorf("a full window: %v", err)
	}
	if _, err := feed(append(full, saysHi...), 100); !errors.Is(err, errProtocol) {
		t.Errorf("data beyond the window: %v", err)
	}
	if unserved(nil).receive([]byte(opens), nil) {
		t.Error("a dialer has accepted a stream")
	}
}

// The result does not depend on how the input is split.
func FuzzFrames(f *testing.F) {
	f.Add([]byte(conversation), byte(3))
	for _, input := range violations {
		f.Add([]byte(input), byte(0))
	}
	f.Fuzz(func(t *testing.T, input []byte, piece byte) {
		input = input[:min(len(input), minWindow)]
		whole, wholeErr := feed(input, minWindow)
		if split, err := feed(input, int(piece)+1); split != whole || fmt.Sprint(err) != fmt.Sprint(wholeErr) {
			t.Errorf("in pieces: %q, %v; at once: %q, %v", split, err, whole, wholeErr)
		}
	})
}
