package channel

import (
	"errors"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
)

func TestLoginNeedsAConfirmation(t *testing.T) {
	for name, c := range map[string]struct {
		answer func(net.Conn) error
		mode   Mode
		err    error
	}{
		"confirmed":             {func(nc net.Conn) error { return AnswerLoggedIn(nc, true) }, Resumable, nil},
		"confirmed, plain":      {func(nc net.Conn) error { return AnswerLoggedIn(nc, false) }, Plain, nil},
		"a link for streams":    {AnswerShared, Shared, nil},
		"an older node":         {AnswerResumable, Plain, ErrLoginIgnored},
		"an older node, plain":  {func(nc net.Conn) error { return Answer(nc, "") }, Plain, ErrLoginIgnored},
		"refused":               {func(nc net.Conn) error { return RefuseLogin(nc, "WRONGPASS no") }, Plain, LoginRefusal("WRONGPASS no")},
		"no longer the primary": {func(nc net.Conn) error { return Answer(nc, ErrNotPrimary.Error()) }, Plain, ErrNotPrimary},
	} {
		relay, node := net.Pipe()
		go func() {
			defer node.Close()
			if _, err := Receive(node); err == nil {
				_ = c.answer(node)
			}
		}()
		mode, err := Negotiate(relay, Passed{Client: "a:1", Local: "b:2", Resumable: true, Shared: true, Login: &Login{"app", "token"}})
		relay.Close()
		if mode != c.mode || !errors.Is(err, c.err) {
			t.Errorf("%s: got %v, %v", name, mode, err)
		}
	}
}

// A token is never taken for bytes of the client, wherever the reads end.
func TestRenewalBetweenRequests(t *testing.T) {
	link := AppendRequests(AppendRenewal(AppendRequests(nil, 7, []byte("GET")), "a.b.c"), 7, []byte(" k"))
	for size := 1; size <= len(link); size++ {
		var d Requests
		var requests, tokens string
		for read := range slices.Chunk(slices.Clone(link), size) {
			n, err := d.Decode(read)
			if err != nil {
				t.Fatal(err)
			}
			requests += string(read[:n])
			tokens += string(d.TakeRenewal())
			if requests != "" && d.Acked() != 7 {
				t.Errorf("a renewal has acknowledged %d", d.Acked())
			}
		}
		if requests != "GET k" || tokens != "a.b.c" {
			t.Errorf("in reads of %d bytes: %q and %q", size, requests, tokens)
		}
	}

	if _, err := new(Requests).Decode(AppendRenewal(nil, strings.Repeat("a", idtoken.MaxSize+1))); err == nil {
		t.Error("a renewal of any size is kept")
	}
}
