package channel

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/relay/resume"
)

// Relays and nodes of different versions exchange these bytes.
func TestResumableWireFormat(t *testing.T) {
	hello, err := json.Marshal(Passed{Resumable: true, Resume: &resume.Request{Token: []byte("t"), At: resume.Offsets{In: 1, Out: 2}, Sent: 3, Waited: 4}})
	if err != nil {
		t.Fatal(err)
	}
	for want, got := range map[string][]byte{
		`{"epoch":0,"client":"","local":"","resumable":true,"resume":{"token":"dA==","at":{"in":1,"out":2},"sent":3,"waited":4}}`: hello,

		"\x00\x00\x00\x00\x01r":                                 AppendReplies(nil, []byte("r")),
		"\x03\x00\x00\x00\x09\x00\x00\x00\x00\x00\x00\x01\x02r": AppendConfirm(nil, 258, []byte("r")),
		"\x04\x00\x00\x00\x01t":                                 AppendToken(nil, []byte("t")),
		"\x05\x00\x00\x00\x0dsession_state":                     AppendPin(nil, resume.SessionState),
		"\x06\x00\x00\x00\x05ended":                             AppendEnd(nil, resume.Ended),
		"\x07\x00\x00\x00\x09\x00\x00\x00\x00\x00\x00\x01\x02q": AppendRequests(nil, 258, []byte("q")),
		"\x08\x00\x00\x00\x00":                                  AppendFinish(nil),
	} {
		if string(got) != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestRequestsDecodeInAnyPieces(t *testing.T) {
	long := strings.Repeat("0123456789", 4000)
	wire := AppendFinish(AppendRequests(AppendRequests(nil, 1, []byte("a")), 7, []byte(long)))
	for _, size := range []int{1, 2, 5, 6, 13, 14, 15, maxFrame, len(wire)} {
		var d Requests
		var got []byte
		for piece := range slices.Chunk(bytes.Clone(wire), size) {
			n, err := d.Decode(piece)
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, piece[:n]...)
		}
		if string(got) != "a"+long || d.Acked() != 7 || !d.Finished() {
			t.Errorf("in pieces of %d: %d bytes, acked %d, finished %v", size, len(got), d.Acked(), d.Finished())
		}
	}
}

func TestMalformedFramesAreRefused(t *testing.T) {
	for _, wire := range []string{"PING\r\n", "\x07\x00\x00\x00\x07", "\x07\xff\x00\x00\x00", "\x08\x00\x00\x00\x00\x07", "\x03\x00\x00\x00\x07", "\x00\xff\x00\x00\x00"} {
		if _, err := new(Requests).Decode([]byte(wire)); err == nil {
			t.Errorf("a node accepts %q", wire)
		}
		if _, _, err := ParseFrame([]byte(wire)); err == nil {
			t.Errorf("a relay accepts %q", wire)
		}
	}
}
