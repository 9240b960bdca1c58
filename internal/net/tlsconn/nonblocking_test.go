package tlsconn

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"regexp"
	"syscall"
	"testing"
	"time"

	"golang.org/x/crypto/chacha20poly1305"

	"github.com/redoubtdb/redoubt/internal/crypto/pki"
)

// memorySocket is one end of a connection in memory, for a single goroutine.
type memorySocket struct {
	net.Conn
	in, out *bytes.Buffer
	room    int // how many more bytes WriteNow accepts
	reads   int
}

func (s *memorySocket) ReadNow(b []byte) (int, error) {
	if s.reads++; s.in.Len() == 0 {
		return 0, syscall.EAGAIN
	}
	return s.in.Read(b)
}

func (s *memorySocket) WriteNow(b []byte) (int, error) {
	n := min(len(b), s.room)
	s.room -= n
	return s.out.Write(b[:n])
}

func (s *memorySocket) Read(b []byte) (int, error)  { return s.ReadNow(b) }
func (s *memorySocket) Write(b []byte) (int, error) { return s.out.Write(b) }

// session is a connection after its handshake. The test moves what the client writes from sent to socket.in.
type session struct {
	server *Conn
	socket *memorySocket
	client *tls.Conn
	sent   bytes.Buffer
	keys   bytes.Buffer
}

func connect(t testing.TB, version uint16) *session {
	t.Helper()
	ca, err := pki.NewAuthority("test CA", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	issued, err := ca.Issue(pki.Request{Name: "server", IPs: []net.IP{net.IPv4(127, 0, 0, 1)}, Server: true}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	cert, err := tls.X509KeyPair(issued.CertPEM, issued.KeyPEM)
	if err != nil {
		t.Fatal(err)
	}
	here, there := net.Pipe()
	t.Cleanup(func() { here.Close(); there.Close() })
	s, below := &session{}, &struct{ net.Conn }{there}
	s.server = New(here, &tls.Config{Certificates: []tls.Certificate{cert}, SessionTicketsDisabled: true}, NewSlots())
	s.client = tls.Client(below, &tls.Config{InsecureSkipVerify: true, MinVersion: version, MaxVersion: version, KeyLogWriter: &s.keys})
	done := make(chan error)
	go func() { done <- s.client.Handshake() }()
	if err := errors.Join(s.server.Agree(time.Minute, nil), <-done); err != nil {
		t.Fatal(err)
	}
	s.socket = &memorySocket{Conn: here, in: new(bytes.Buffer), out: new(bytes.Buffer)}
	s.server.Rebind(s.socket)
	below.Conn = &memorySocket{Conn: there, in: s.socket.out, out: &s.sent}
	return s
}

// drain reads as an event loop does: once, and again while Buffered.
func (s *session) drain(bufferSize int) (got []byte, err error) {
	for b, again := make([]byte, bufferSize), true; again; again = s.server.Buffered() {
		n, err := s.server.ReadNow(b)
		if got = append(got, b[:n]...); err != nil && err != syscall.EAGAIN {
			return got, err
		}
	}
	return got, nil
}

// received returns all plaintext that has reached the client.
func (s *session) received(t *testing.T) []byte {
	t.Helper()
	b, err := io.ReadAll(s.client)
	if err != syscall.EAGAIN {
		t.Fatal(err)
	}
	return b
}

// However records, segments, buffers and short writes divide the stream, each side gets exactly what the other wrote.
func FuzzStreams(f *testing.F) {
	for seed := range uint64(10) {
		f.Add(seed, seed%2 == 0)
	}
	f.Fuzz(func(t *testing.T, seed uint64, v13 bool) {
		s := connect(t, map[bool]uint16{false: tls.VersionTLS12, true: tls.VersionTLS13}[v13])
		r := rand.New(rand.NewPCG(seed, 0))
		size := func() int { return 1 + r.IntN(1<<r.IntN(18)) }
		data := make([]byte, 300<<10)
		rand.NewChaCha8([32]byte{}).Read(data)

		for rest := data; len(rest) > 0; {
			n, _ := s.client.Write(rest[:min(len(rest), size())])
			rest = rest[n:]
		}
		s.client.CloseWrite()
		var got []byte
		var err error
		for s.sent.Len() > 0 && err == nil {
			s.socket.in.Write(s.sent.Next(size()))
			var more []byte
			more, err = s.drain(size())
			got = append(got, more...)
		}
		if !bytes.Equal(got, data) || err != io.EOF {
			t.Fatalf("read %d bytes of %d, then %v", len(got), len(data), err)
		}

		for from, to := 0, 0; from < len(data); {
			to = min(len(data), to+size()) // what was left unwritten, and more
			write := s.server.WriteNow
			if s.socket.room = size() - 1; r.IntN(8) == 0 {
				write = s.server.Write
			}
			n, err := write(data[from:to])
			if from += n; err != nil {
				t.Fatal(err)
			}
			if from == to && s.server.transport.queued.Load() {
				t.Fatal("ciphertext is queued after a complete write")
			}
		}
		if got := s.received(t); !bytes.Equal(got, data) {
			t.Fatalf("the client received %d bytes of %d", len(got), len(data))
		}
	})
}

func TestOneSocketReadPerRequest(t *testing.T) {
	s := connect(t, tls.VersionTLS13)
	io.WriteString(s.client, "first ")
	io.WriteString(s.client, "second")
	s.sent.WriteTo(s.socket.in)
	if got, err := s.drain(1024); string(got) != "first second" || err != nil || s.socket.reads != 1 {
		t.Errorf("%q, %v after %d reads", got, err, s.socket.reads)
	}
}

func TestRetryMustRepeatUnwrittenBytes(t *testing.T) {
	s := connect(t, tls.VersionTLS13)
	if n, err := s.server.WriteNow([]byte("unwritten")); n != 0 || err != nil {
		t.Fatal(n, err)
	}
	if _, err := s.server.Write([]byte("other")); !errors.Is(err, errRetry) {
		t.Error(err)
	}
}

// sealer writes the client's TLS 1.3 records (RFC 8446, sections 5.2 and 7), because crypto/tls never starts a key update.
type sealer struct {
	t      *testing.T
	suite  uint16
	secret []byte
	seq    uint64
	out    *bytes.Buffer
}

const (
	typeHandshake = 22
	typeData      = 23
)

// keyUpdate is the message that also requests an update from the peer.
var keyUpdate = []byte{24, 0, 0, 1, 1}

func (s *session) sealer(t *testing.T) *sealer {
	secret, err := hex.DecodeString(regexp.MustCompile(`CLIENT_TRAFFIC_SECRET_0 \w+ (\w+)`).FindStringSubmatch(s.keys.String())[1])
	if err != nil {
		t.Fatal(err)
	}
	return &sealer{t: t, suite: s.client.ConnectionState().CipherSuite, secret: secret, out: s.socket.in}
}

func (s *sealer) expand(label string, size int) []byte {
	label = "tls13 " + label
	b, err := hkdf.Expand(sha256.New, s.secret, string([]byte{0, byte(size), byte(len(label))})+label+"\x00", size)
	if err != nil {
		s.t.Fatal(err)
	}
	return b
}

func (s *sealer) record(kind byte, content []byte) {
	aead, err := chacha20poly1305.New(s.expand("key", 32))
	if s.suite == tls.TLS_AES_128_GCM_SHA256 {
		block, _ := aes.NewCipher(s.expand("key", 16))
		aead, err = cipher.NewGCM(block)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	nonce := s.expand("iv", 12)
	binary.BigEndian.PutUint64(nonce[4:], binary.BigEndian.Uint64(nonce[4:])^s.seq)
	s.seq++
	head := binary.BigEndian.AppendUint16([]byte{typeData, 3, 3}, uint16(len(content)+1+aead.Overhead()))
	s.out.Write(head)
	s.out.Write(aead.Seal(nil, nonce, append(bytes.Clone(content), kind), head))
}

func (s *sealer) nextKey() { s.secret, s.seq = s.expand("traffic upd", 32), 0 }

func TestKeyUpdates(t *testing.T) {
	s := connect(t, tls.VersionTLS13)
	client := s.sealer(t)
	expect := func(want string) {
		t.Helper()
		if got, err := s.drain(1024); string(got) != want || err != nil {
			t.Fatalf("read %q, %v, want %q", got, err, want)
		}
	}

	// The message spans two records that arrive separately. The answer leaves without waiting for a reply.
	s.socket.room = 1000
	client.record(typeHandshake, keyUpdate[:2])
	expect("")
	client.record(typeHandshake, keyUpdate[2:])
	client.nextKey()
	expect("")
	if s.socket.out.Len() == 0 {
		t.Error("the key update was not answered")
	}

	// The socket is full in the middle of a record. Reading continues, and the answer follows that record.
	reply := bytes.Repeat([]byte("0123456789"), WriteChunk/4)
	n, err := s.server.WriteNow(reply)
	if n == len(reply) || err != nil {
		t.Fatal(n, err)
	}
	client.record(typeData, []byte("old key, "))
	client.record(typeHandshake, keyUpdate)
	client.nextKey()
	client.record(typeData, []byte("new key"))
	expect("old key, new key")
	if _, err := s.server.Write(reply[n:]); err != nil {
		t.Fatal(err)
	}
	if got := s.received(t); !bytes.Equal(got, reply) {
		t.Errorf("the client received %d bytes of %d", len(got), len(reply))
	}
}

func TestUnreadKeyUpdatesAreBounded(t *testing.T) {
	s := connect(t, tls.VersionTLS13)
	client := s.sealer(t)
	for range maxQueue / len(keyUpdate) {
		client.record(typeHandshake, keyUpdate)
		client.nextKey()
		client.record(typeData, []byte("\n"))
		if _, err := s.drain(16); err != nil {
			if queued := len(*s.server.transport.queue); queued > maxQueue || queued < WriteChunk {
				t.Errorf("failed with %d bytes queued: %v", queued, err)
			}
			return
		}
	}
	t.Errorf("%d bytes are queued", len(*s.server.transport.queue))
}
