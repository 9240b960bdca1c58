package server

import (
	"bytes"
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/cluster"
	"github.com/redoubtdb/redoubt/relay/resume"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// serveLinks makes a replica that accepts resumable links.
func serveLinks(t *testing.T) *served {
	t.Helper()
	return serveLinksOf(t, engine.Config{Table: command.NewTable(command.Data(), engine.Rows())})
}

func serveLinksOf(t *testing.T, cfg engine.Config) *served {
	t.Helper()
	id, err := channel.NewIdentity()
	noError(t, err)
	s := serveEngine(t, Nodes{Key: id.Key(), Accepting: id.Accepting(func(string) bool { return true })}, cfg)
	s.settings.ResumeConnections.Store(true)
	s.settings.SidecarRelays.Store(true)
	s.engine.LoginKey.Derive("secret", "test", 0)
	return s
}

func leadLinks(t *testing.T) *served {
	t.Helper()
	s := serveLinks(t)
	s.log = enginetest.Lead(s.engine)
	return s
}

// crash returns the next primary, which loads a snapshot of what s has committed. Only the first primary of a test
// may have uncommitted writes.
func (s *served) crash() *served {
	t := s.t
	t.Helper()
	s.log.Lose()
	next := serveLinks(t)
	from := s.engine
	if from.Position().Seq == 0 {
		noError(t, s.log.Follow(next.engine))
		from = next.engine
	}
	var file bytes.Buffer
	from.Lock()
	at := from.Applied()
	at.Seq, at.Epoch = from.Executed()+1, at.Epoch+1
	_, err := rdb.Save(&file, from.Keyspace(), rdb.SaveOptions{})
	from.Unlock()
	noError(t, err)
	ks := keyspace.New(keyspace.Config{})
	_, err = rdb.Load(&file, ks, rdb.LoadOptions{Size: -1})
	noError(t, err)
	next.engine.Lock()
	next.engine.Adopt(ks, at)
	next.engine.Unlock()
	next.log = enginetest.Lead(next.engine)
	return next
}

// logged waits until the log has n entries.
func (s *served) logged(n int) {
	s.t.Helper()
	s.awaitTrue("units to be logged", func() bool { return len(s.log.Entries()) >= n })
}

func (s *served) awaitHeld(n int) {
	s.t.Helper()
	s.awaitTrue("replies to wait for a commit", func() bool { return s.engine.Commits.Waiting() == n })
}

func (s *served) awaitNoClients() {
	s.t.Helper()
	s.awaitTrue("all clients to be closed", func() bool { return s.Clients() == 0 })
}

func (s *served) awaitTrue(what string, holds func() bool) {
	s.t.Helper()
	testenv.Eventually(s.t, testenv.Patience, what, func(context.Context) error {
		if !holds() {
			return errors.New("not yet")
		}
		return nil
	})
}

// handRelay is one connection at a relay that a test drives. It delivers only confirmed replies.
type handRelay struct {
	t     *testing.T
	id    *channel.Identity // nil: it is a sidecar
	nc    net.Conn
	input []byte // not yet parsed

	ports *cluster.Ports // nil: its client is standalone
	login *channel.Login // for its first link
	state []byte         // of a planned move, until the next link

	requests    []byte
	request     resume.Request
	nextToken   []byte
	unconfirmed string
	delivered   string // and not yet expected
	pin, end    resume.Reason
	asked       bool // for an acknowledgement
}

func linkTo(s *served) *handRelay {
	s.t.Helper()
	id, err := channel.NewIdentity()
	noError(s.t, err)
	r := &handRelay{t: s.t, id: id}
	r.dial(s, nil)
	return r
}

func (r *handRelay) dial(s *served, req *resume.Request) {
	r.t.Helper()
	r.connect(s, req)
	r.receive()
}

func (r *handRelay) connect(s *served, req *resume.Request) {
	r.t.Helper()
	var nc net.Conn
	var err error
	if r.id == nil {
		nc, err = channel.DialAsSidecar(r.t.Context(), s.addr, nil)
	} else {
		nc, err = r.id.Dial(r.t.Context(), s.addr, s.nodes.Key)
	}
	noError(r.t, err)
	r.t.Cleanup(func() { nc.Close() })
	noError(r.t, nc.SetDeadline(time.Now().Add(testenv.Patience)))
	noError(r.t, channel.Pass(nc, channel.Passed{
		Epoch: 1, Client: "127.0.0.1:1", Local: "127.0.0.1:2", Resumable: true, Resume: req, Ports: r.ports, State: r.state,
		TLS: r.login != nil, Login: r.login,
	}))
	r.state, r.login = nil, nil
	r.nc, r.input, r.unconfirmed, r.nextToken = nc, nil, "", nil
}

// resumeAt continues on a new link, and leaves the old one open.
func (r *handRelay) resumeAt(s *served) {
	r.t.Helper()
	r.request.Sent = uint64(len(r.requests))
	if r.dial(s, &r.request); r.end == "" {
		r.write(r.requests[r.request.At.In:])
	}
}

// receive reads up to a confirmation or the end.
func (r *handRelay) receive() {
	r.t.Helper()
	for buf := make([]byte, 16<<10); ; {
		f, n, err := channel.ParseFrame(r.input)
		if noError(r.t, err); n == 0 {
			if n, err = r.nc.Read(buf); n == 0 {
				r.t.Fatalf("after %.200q: %v", r.delivered, err)
			}
			r.input = append(r.input, buf[:n]...)
			continue
		}
		switch r.input = r.input[n:]; f.Kind {
		case channel.Replies:
			r.unconfirmed += string(f.Content)
		case channel.Token:
			r.nextToken = bytes.Clone(f.Content)
		case channel.Pin:
			r.pin = f.Reason()
		case channel.Confirm:
			if r.request.At.In == f.In && len(f.Content) == 0 && r.nextToken == nil && r.pin == "" {
				r.asked = true
				return
			}
			replies := r.unconfirmed + string(f.Content)
			r.request.At = resume.Offsets{In: f.In, Out: r.request.At.Out + uint64(len(replies))}
			if r.delivered, r.unconfirmed = r.delivered+replies, ""; r.nextToken != nil {
				r.request.Token, r.nextToken, r.pin = r.nextToken, nil, ""
			}
			return
		case channel.Moved:
			r.state = bytes.Clone(f.Content)
			fallthrough
		default:
			r.end = f.Reason()
			return
		}
	}
}

func (r *handRelay) write(b []byte) {
	r.t.Helper()
	_, err := r.nc.Write(channel.AppendRequests(nil, r.request.At.Out, b))
	noError(r.t, err)
}

// send sends inline commands, separated by semicolons.
func (r *handRelay) send(commands string) {
	r.t.Helper()
	b := []byte(strings.ReplaceAll(commands+";", ";", "\r\n"))
	r.requests = append(r.requests, b...)
	r.write(b)
}

// replies waits until all requests are confirmed, and returns the new replies with spaces for line ends.
func (r *handRelay) replies() string {
	r.t.Helper()
	for r.end == "" && r.request.At.In < uint64(len(r.requests)) {
		r.receive()
	}
	if r.end != "" {
		return "closed: " + string(r.end)
	}
	got := strings.TrimSpace(strings.ReplaceAll(r.delivered, "\r\n", " "))
	r.delivered = ""
	return got
}

func (r *handRelay) ask(commands string) string {
	r.t.Helper()
	r.send(commands)
	return r.replies()
}

// lose runs commands and returns their replies, but forgets that it has received them.
func (r *handRelay) lose(commands string) string {
	r.t.Helper()
	was := r.request
	defer func() { r.request = was }()
	return r.ask(commands)
}

func (r *handRelay) want(got, want string) {
	r.t.Helper()
	if got != want {
		r.t.Fatalf("got %.300q, want %.300q", got, want)
	}
}
