package roster

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"regexp"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	// DefaultTokenTTL is how long a join token is valid.
	DefaultTokenTTL = 24 * time.Hour
	// keepExpired is how long an expired token is told apart from a wrong one.
	keepExpired = 30 * 24 * time.Hour
	tokenAdvice = "run `redoubt server token` on a server for a new one"
)

// Token lets machines join. A machine sends Secret only to a server whose CA has the hash CA.
type Token struct{ CA, Secret string }

// Fingerprint is the hash of a CA in a Token.
func Fingerprint(ca *x509.Certificate) string {
	return fmt.Sprintf("%x", sha256.Sum256(ca.RawSubjectPublicKeyInfo))
}

// Text is the form that ParseToken reads.
func (t Token) Text() string { return "rdj_" + t.CA + "_" + t.Secret }

var tokenForm = regexp.MustCompile(`^rdj_([0-9a-f]{64})_([A-Z2-7]{26,})$`)

// ParseToken ignores white space, which copying from a terminal may add.
func ParseToken(text string) (Token, error) {
	text = strings.Join(strings.Fields(text), "")
	if strings.HasPrefix(text, "rdt_") {
		return Token{}, Refusal("the token is an API token, not a join token: " + tokenAdvice)
	}
	m := tokenForm.FindStringSubmatch(text)
	if m == nil {
		return Token{}, Refusal("the join token is incomplete or malformed: " + tokenAdvice)
	}
	return Token{CA: m[1], Secret: m[2]}, nil
}

func tokenKey(secret string) string {
	return fmt.Sprintf("%s%x", tokensPrefix, sha256.Sum256([]byte(secret)))
}

// CreateToken returns a token that any number of machines can use until it expires.
func CreateToken(ctx context.Context, etcd *clientv3.Client, ca *x509.Certificate, ttl time.Duration) (Token, error) {
	t := Token{CA: Fingerprint(ca), Secret: rand.Text()}
	lease, err := etcd.Grant(ctx, int64(ttl.Seconds()+keepExpired.Seconds()))
	if err == nil {
		_, err = etcd.Put(ctx, tokenKey(t.Secret), time.Now().Add(ttl).UTC().Format(time.RFC3339Nano), clientv3.WithLease(lease.ID))
	}
	return t, err
}

// CheckToken returns a Refusal unless secret belongs to a valid token.
func CheckToken(ctx context.Context, etcd *clientv3.Client, secret string, now time.Time) error {
	r, err := etcd.Get(ctx, tokenKey(secret))
	if err != nil {
		return fmt.Errorf("look up the join token in etcd: %w", err)
	}
	if len(r.Kvs) == 0 {
		return Refusal("the join token is wrong, or was revoked by a removal, a recovery or an operator: " + tokenAdvice)
	}
	expires, err := time.Parse(time.RFC3339Nano, string(r.Kvs[0].Value))
	if err == nil && !now.Before(expires) {
		return Refusef("the join token expired at %s: %s", expires.Format(time.RFC3339), tokenAdvice)
	}
	return err
}

// tokenIDLength is how many digits of a secret's hash identify its token.
const tokenIDLength = 12

// ID names the token in lists and audit events. It is not secret.
func (t Token) ID() string { return idOfKey(tokenKey(t.Secret)) }

func idOfKey(key string) string {
	return fmt.Sprintf("%.*s", tokenIDLength, strings.TrimPrefix(key, tokensPrefix))
}

// TokenInfo describes a join token.
type TokenInfo struct {
	ID      string    `json:"id"`
	Expires time.Time `json:"expires"`
	key     string
}

// Tokens lists the tokens that have not expired, the oldest first.
func Tokens(ctx context.Context, etcd *clientv3.Client) ([]TokenInfo, error) {
	r, err := etcd.Get(ctx, tokensPrefix, clientv3.WithPrefix(), clientv3.WithSort(clientv3.SortByCreateRevision, clientv3.SortAscend))
	if err != nil {
		return nil, err
	}
	all := []TokenInfo{}
	for _, kv := range r.Kvs {
		if expires, err := time.Parse(time.RFC3339Nano, string(kv.Value)); err == nil && time.Now().Before(expires) {
			all = append(all, TokenInfo{idOfKey(string(kv.Key)), expires, string(kv.Key)})
		}
	}
	return all, nil
}

// Revoke deletes the token.
func (t TokenInfo) Revoke(ctx context.Context, etcd *clientv3.Client) error {
	_, err := etcd.Delete(ctx, t.key)
	return err
}
