package peer

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
)

var errOtherServer = errors.New("another server has this address now")

// Server answers other machines.
type Server struct {
	id        string
	authorize func(ctx context.Context, caller string) error
	mux       http.ServeMux
}

// NewServer returns the server of machine id. authorize receives the machine ID in a caller's verified certificate.
func NewServer(id string, authorize func(ctx context.Context, caller string) error) *Server {
	return &Server{id: id, authorize: authorize}
}

// Handle registers the route's handler.
func (route Route[In, Out]) Handle(s *Server, handle func(context.Context, In) (Out, error)) {
	s.mux.HandleFunc("POST "+string(route), func(w http.ResponseWriter, r *http.Request) {
		var in In
		var out any
		err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequest)).Decode(&in)
		if err == nil && string(route) != string(Join) {
			err = s.check(r)
		}
		if err == nil {
			_ = http.NewResponseController(w).SetReadDeadline(time.Time{}) // it would cancel a long request
			out, err = handle(context.WithValue(r.Context(), addressKey{}, r.RemoteAddr), in)
		}
		if err != nil {
			f := failure{Message: err.Error(), Refused: roster.IsRefusal(err)}
			if e, ok := errors.AsType[*NotListedError](err); ok {
				f.Absence = e.Absence
			}
			out = f
			w.WriteHeader(http.StatusConflict)
		}
		_ = json.NewEncoder(w).Encode(out) // the caller has gone
	})
}

type addressKey struct{}

// CallerAddress returns where the request of a handler has come from.
func CallerAddress(ctx context.Context) string {
	address, _ := ctx.Value(addressKey{}).(string)
	return address
}

func (s *Server) check(r *http.Request) error {
	if len(r.TLS.VerifiedChains) == 0 {
		return roster.Refusal("a server's certificate is required")
	}
	if err := s.authorize(r.Context(), r.TLS.PeerCertificates[0].Subject.CommonName); err != nil {
		return err
	}
	if r.Header.Get(targetHeader) != s.id {
		return errOtherServer
	}
	return nil
}

// Listen serves addr until stop is called.
func (s *Server) Listen(addr string, dir home.Dir, log *slog.Logger) (stop func(), err error) {
	l, err := tls.Listen("tcp", addr, &tls.Config{
		MinVersion: tls.VersionTLS13, GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return serverConfig(dir) },
	})
	if err != nil {
		return nil, err
	}
	server := &http.Server{Handler: &s.mux, ReadTimeout: 10 * time.Second, IdleTimeout: time.Minute, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug)}
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			log.Error("no longer answering other servers", "err", err)
		}
	})
	return func() {
		_ = server.Close() // nothing is buffered
		serving.Wait()
	}, nil
}

// serverConfig reads the files for each connection, because a rotation changes them.
func serverConfig(dir home.Dir) (*tls.Config, error) {
	pair, noPair := dir.KeyPair(home.PeerCert)
	bundle, noCA := os.ReadFile(dir.Path(home.PeerCA))
	cas, err := pki.ParseCertificates(bundle)
	if err = cmp.Or(noPair, noCA, err); err != nil {
		return nil, err
	}
	for _, ca := range cas {
		if bytes.Equal(ca.SubjectKeyId, pair.Leaf.AuthorityKeyId) {
			pair.Certificate = append(pair.Certificate, ca.Raw) // a joining machine has only its hash
		}
	}
	return &tls.Config{MinVersion: tls.VersionTLS13, ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: pool(cas...), Certificates: []tls.Certificate{pair}}, nil
}

func pool(cas ...*x509.Certificate) *x509.CertPool {
	p := x509.NewCertPool()
	for _, ca := range cas {
		p.AddCert(ca)
	}
	return p
}
