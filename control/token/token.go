// Package token verifies the API's bearer tokens: Redoubt's own, which a Store keeps in etcd, and ID tokens
// from the issuers that Identities trusts.
//
// Redoubt's tokens have the form rdt_<id>_<secret>. The ID is public, and appears in lists and logs. The
// secret has 260 random bits, and only its SHA-256 is stored, at /redoubt-control/tokens/<id>.
package token

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

const prefix = etcdkeys.ControlTokens

const maxDescription = 255

var (
	// ErrNotFound: there is no token of that id.
	ErrNotFound = errors.New("not found")
	// ErrInvalid: that is no token, or none that is valid now.
	ErrInvalid = errors.New("not a valid token")
)

// Store is all tokens.
type Store struct {
	etcd *clientv3.Client
	now  func() time.Time
}

// Open returns the tokens in an etcd. The client stays the caller's to close.
func Open(etcd *clientv3.Client) *Store { return OpenAt(etcd, time.Now) }

// OpenAt is Open with another clock than the system's.
func OpenAt(etcd *clientv3.Client, now func() time.Time) *Store { return &Store{etcd: etcd, now: now} }

// Now is the time by which tokens expire.
func (s *Store) Now() time.Time { return s.now() }

// record is what is kept of a token.
type record struct {
	wire.Token
	Hash string `json:"hash"` // SHA-256 of the secret, in hex
	// ScopedHash stands for Hash in a token with a scope. A control plane that knows no scopes
	// finds no hash then, and refuses the token rather than let it reach all clusters.
	ScopedHash string `json:"scoped_hash,omitempty"`
}

// InvalidError is ErrInvalid with what may be told to the bearer, who has shown that the token
// was given to them.
type InvalidError struct{ Why string }

func (e *InvalidError) Error() string { return e.Why }
func (e *InvalidError) Unwrap() error { return ErrInvalid }

// Create makes a token; by is who asks. It is shown here and never again. Without
// n.Expires it does not expire: see wire.NewToken.Default.
func (s *Store) Create(ctx context.Context, by string, n wire.NewToken) (*wire.CreatedToken, error) {
	return s.create(ctx, by, n, nil)
}

func (s *Store) create(ctx context.Context, by string, n wire.NewToken, note *Bootstrapped) (*wire.CreatedToken, error) {
	if err := s.check(n).Err(); err != nil {
		return nil, err
	}
	id := strings.ToLower(rand.Text()[:12])
	secret := strings.ToLower(rand.Text() + rand.Text())
	r := record{
		Token: wire.Token{ID: id, Description: n.Description, Role: n.Role, CreatedBy: by, Expires: n.Expires.UTC(),
			Sliding: n.Sliding && !n.Expires.IsZero(), Created: s.now().UTC().Truncate(time.Millisecond)},
		Hash: hashOf(secret),
	}
	if n.Expires.IsZero() {
		r.Expires = time.Time{}
	}
	if n.Clusters.Limited() {
		r.Clusters, r.ScopedHash, r.Hash = n.Clusters, r.Hash, ""
	}
	b, err := json.Marshal(r)
	ops := []clientv3.Op{clientv3.OpPut(prefix+id, string(b))}
	if note != nil && err == nil {
		note.Token = r.Token
		b, err = json.Marshal(note)
		ops = append(ops, clientv3.OpPut(unannounced+id, string(b)))
	}
	if err != nil {
		return nil, fmt.Errorf("create a token: %w", err)
	}
	resp, err := s.etcd.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(prefix+id), "=", 0)).
		Then(ops...).Commit()
	if err != nil {
		return nil, fmt.Errorf("create a token: %w", err)
	}
	if !resp.Succeeded {
		return nil, fmt.Errorf("create a token: the id %s is taken, try again", id)
	}
	return &wire.CreatedToken{Token: r.Token, Secret: wire.Secret("rdt_" + id + "_" + secret)}, nil
}

func (s *Store) check(n wire.NewToken) spec.Problems {
	p := checkRights(n.Role, n.Clusters)
	if !printable.Is(n.Description) {
		p = append(p, spec.Problem{Path: "description", Message: "must be text without control characters"})
	}
	if n.NeverExpires && !n.Expires.IsZero() {
		p = append(p, spec.Problem{Path: "expires", Message: "must be omitted when never_expires is set"})
	}
	if utf8.RuneCountInString(n.Description) > maxDescription {
		p = append(p, spec.Problem{Path: "description", Message: fmt.Sprintf("may have at most %d characters", maxDescription)})
	}
	if !n.Expires.IsZero() && !n.Expires.After(s.now()) {
		p = append(p, spec.Problem{Path: "expires", Message: "must be in the future"})
	}
	return p
}

func checkRights(role wire.Role, scope wire.Scope) spec.Problems {
	p := scope.Validate(role)
	if !role.Includes(wire.Read) {
		p = append(p, spec.Problem{Path: "role", Message: fmt.Sprintf("must be read, read-data, operate or admin, not %q", role)})
	}
	return p
}

// List returns all tokens, the oldest first.
func (s *Store) List(ctx context.Context) ([]wire.Token, error) {
	resp, err := s.etcd.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return nil, fmt.Errorf("list tokens: %w", err)
	}
	all := make([]wire.Token, 0, len(resp.Kvs))
	for _, kv := range resp.Kvs {
		var r record
		if err := json.Unmarshal(kv.Value, &r); err != nil {
			return nil, fmt.Errorf("read %s: %w", kv.Key, err)
		}
		all = append(all, r.Token)
	}
	slices.SortFunc(all, func(a, b wire.Token) int { return a.Created.Compare(b.Created) })
	return all, nil
}

// Revoke ends a token, at once and everywhere.
func (s *Store) Revoke(ctx context.Context, id string) error {
	if !idForm.MatchString(id) {
		return fmt.Errorf("token %q: %w", id, ErrNotFound)
	}
	resp, err := s.etcd.Delete(ctx, prefix+id)
	if err != nil {
		return fmt.Errorf("revoke token %s: %w", id, err)
	}
	if resp.Deleted == 0 {
		return fmt.Errorf("token %s: %w", id, ErrNotFound)
	}
	return nil
}

var (
	idForm   = regexp.MustCompile(`^[a-z2-7]{12}$`)
	textForm = regexp.MustCompile(`^rdt_([a-z2-7]{12})_([a-z2-7]{52})$`)
)

// Authenticate finds the token that a text is; ErrInvalid when it is none. It asks
// etcd each time, so that a token that is revoked has no effect from then on. It counts as a use
// of a sliding token.
func (s *Store) Authenticate(ctx context.Context, text string) (*wire.Token, error) {
	r, stored, err := s.find(ctx, text)
	if err != nil {
		return nil, err
	}
	s.renew(ctx, r, stored)
	return &r.Token, nil
}

// LastKnown finds a token in the copy of one etcd member, which needs no quorum. The token may have been revoked since
// that member was cut off, so the result must not authorize a request.
func (s *Store) LastKnown(ctx context.Context, text string) (*wire.Token, error) {
	r, _, err := s.find(ctx, text, clientv3.WithSerializable())
	if err != nil {
		return nil, err
	}
	return &r.Token, nil
}

// find returns the record of a valid token, and its key in etcd.
func (s *Store) find(ctx context.Context, text string, options ...clientv3.OpOption) (*record, *mvccpb.KeyValue, error) {
	m := textForm.FindStringSubmatch(text)
	if m == nil {
		return nil, nil, ErrInvalid
	}
	resp, err := s.etcd.Get(ctx, prefix+m[1], options...)
	if err != nil {
		return nil, nil, fmt.Errorf("read a token: %w", err)
	}
	var r record
	if len(resp.Kvs) > 0 {
		if err := json.Unmarshal(resp.Kvs[0].Value, &r); err != nil {
			return nil, nil, fmt.Errorf("read token %s: %w", m[1], err)
		}
	}
	if subtle.ConstantTimeCompare([]byte(hashOf(m[2])), []byte(cmp.Or(r.ScopedHash, r.Hash))) != 1 {
		return nil, nil, ErrInvalid
	}
	if s.expired(&r.Token) {
		when := r.Expires.Format(time.RFC3339)
		if r.Sliding {
			when += fmt.Sprintf(", after %d days without use", wire.TokenLifetime/(24*time.Hour))
		}
		return nil, nil, &InvalidError{fmt.Sprintf("token %s expired at %s: create another with `redoubt token create`", r.ID, when)}
	}
	return &r, resp.Kvs[0], nil
}

func (s *Store) expired(t *wire.Token) bool { return !t.Expires.IsZero() && !s.now().Before(t.Expires) }

// IDOf is the id that a text claims to be the token of; "" when it has not the form of one.
func IDOf(text string) string {
	if m := textForm.FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
}

var anywhere = regexp.MustCompile(`rdt_([a-z2-7]{12})_[a-z2-7]{52}`)

// Redact takes the secrets of tokens out of a text, which people put into the wrong
// places.
func Redact(text string) string {
	return idtoken.Redact(anywhere.ReplaceAllString(text, "rdt_${1}_(secret)"))
}

func hashOf(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}
