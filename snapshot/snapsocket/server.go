package snapsocket

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Node is what a Server needs from its node.
type Node struct {
	Identity func() Identity
	// Admit returns the node's role, or why its data must not be read now.
	Admit func() (primary bool, err error)
	// Dump freezes and writes the data, if the node still has that role.
	Dump func(ctx context.Context, primary bool, w io.Writer) (snapshot.Shard, error)
	Log  *slog.Logger
}

// Server serves one node's socket.
type Server struct {
	node    Node
	path    string
	ln      net.Listener
	stop    context.CancelFunc
	running sync.WaitGroup
}

// Serve listens at path until Close.
func Serve(path string, node Node) (*Server, error) {
	ctx, stop := context.WithCancel(context.Background())
	ln, err := listen(ctx, path)
	if err != nil {
		stop()
		return nil, err
	}
	s := &Server{node: node, path: path, ln: ln, stop: stop}
	s.running.Go(func() { s.accept(ctx) })
	return s, nil
}

// Close removes the socket, ends all transfers and waits for them. It does nothing for a nil Server.
func (s *Server) Close() error {
	if s == nil {
		return nil
	}
	s.stop()
	defer s.running.Wait()
	_ = os.Remove(s.path) // the next Serve replaces a socket that stays
	return s.ln.Close()
}

func (s *Server) accept(ctx context.Context) {
	for {
		if conn, err := s.ln.Accept(); err == nil {
			s.running.Go(func() { s.serve(ctx, conn) })
		} else if backoff.Sleep(ctx, time.Second) != nil { // the process may be out of descriptors
			return
		}
	}
}

func (s *Server) serve(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	client, request := impatient{conn}, make([]byte, len(saveRequest))
	if json.NewEncoder(client).Encode(s.node.Identity()) != nil {
		return
	}
	if _, err := io.ReadFull(client, request); err != nil || string(request) != saveRequest {
		return
	}
	if err := s.save(ctx, client); err != nil {
		s.node.Log.Warn("the data was not sent to the snapshot socket", "err", err)
	}
}

func (s *Server) save(ctx context.Context, w io.Writer) error {
	primary, err := s.node.Admit()
	if err != nil {
		return json.NewEncoder(w).Encode(answer{Refusal: err.Error()})
	}
	if err := json.NewEncoder(w).Encode(answer{Primary: primary}); err != nil {
		return err
	}
	return snapshot.SendMemory(w, func(w io.Writer) (snapshot.Shard, error) { return s.node.Dump(ctx, primary, w) })
}

// impatient fails a read or a write that takes longer than idleTimeout.
type impatient struct{ conn net.Conn }

func (c impatient) Read(b []byte) (int, error) {
	_ = c.conn.SetReadDeadline(time.Now().Add(idleTimeout)) // the read reports a closed connection
	return c.conn.Read(b)
}

func (c impatient) Write(b []byte) (int, error) {
	_ = c.conn.SetWriteDeadline(time.Now().Add(idleTimeout))
	return c.conn.Write(b)
}
