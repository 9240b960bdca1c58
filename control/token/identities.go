package token

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/control/yamljson"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

// Identities are those who are let in by an ID token of OpenID Connect, of which nothing is
// stored. It is safe for concurrent use. nil lets nobody in.
type Identities struct {
	all     []identity
	issuers map[string]*issuer
}

// identity is one entry of the file.
type identity struct {
	Name     string            `json:"name"`
	Issuer   string            `json:"issuer"`
	CAFile   string            `json:"ca_file"`
	Audience string            `json:"audience"`
	Subject  string            `json:"subject"`
	Claims   map[string]string `json:"claims"`
	Role     wire.Role         `json:"role"`
	Clusters givenScope        `json:"clusters"`

	wants idtoken.Pattern
}

// givenScope tells a key with nothing behind it, which is refused, from one that is left out.
type givenScope struct{ wire.Scope }

// UnmarshalJSON implements json.Unmarshaler.
func (s *givenScope) UnmarshalJSON(b []byte) error {
	var names []string
	err := json.Unmarshal(b, &names)
	s.Scope = append(wire.Scope{}, names...)
	return err
}

// ReadIdentities reads a YAML file, as docs/operating/control-plane.md describes it. No issuer is asked yet.
func ReadIdentities(path string) (*Identities, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	ids := &Identities{issuers: map[string]*issuer{}}
	if ids.all, err = parseIdentities(b); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for _, id := range ids.all {
		if id.CAFile != "" && !filepath.IsAbs(id.CAFile) {
			id.CAFile = filepath.Join(filepath.Dir(path), id.CAFile)
		}
		if ids.issuers[id.Issuer], err = newIssuer(id.Issuer, id.CAFile); err != nil {
			return nil, fmt.Errorf("%s: %s: %w", path, id.Name, err)
		}
	}
	return ids, nil
}

// UseClock replaces the system's clock, before the first token is checked. ids may be nil.
func (ids *Identities) UseClock(now func() time.Time) {
	if ids != nil {
		for _, i := range ids.issuers {
			i.now = now
		}
	}
}

func parseIdentities(b []byte) ([]identity, error) {
	b, err := textfile.Decode(b)
	if err != nil {
		return nil, err
	}
	var file struct {
		Identities []identity `json:"identities"`
	}
	if err := yamljson.UnmarshalStrict(b, &file); err != nil {
		return nil, err
	}
	for i := range file.Identities {
		id := &file.Identities[i]
		if err := id.check(file.Identities[:i]); err != nil {
			return nil, fmt.Errorf("identity %d: %w", i+1, err)
		}
		id.wants, err = idtoken.NewPattern(id.Subject, id.Claims)
		if err != nil {
			return nil, fmt.Errorf("identity %d: %w", i+1, err)
		}
	}
	return file.Identities, nil
}

func (id *identity) check(before []identity) error {
	if err := spec.CheckName(id.Name); err != nil {
		return fmt.Errorf("name %w", err)
	}
	tooWide := idtoken.CheckPattern(id.Subject, id.Claims)
	switch u, err := url.Parse(id.Issuer); {
	case err != nil || u.Scheme != "https" || u.Host == "":
		return fmt.Errorf("issuer must be an https URL that equals the iss claim, not %q", id.Issuer)
	case id.Audience == "":
		return errors.New("audience is required; without it, tokens issued for other services would be accepted")
	case tooWide != nil:
		return tooWide
	case slices.ContainsFunc(before, func(o identity) bool { return o.Name == id.Name }):
		return fmt.Errorf("the name %s is used twice", id.Name)
	case slices.ContainsFunc(before, func(o identity) bool { return o.Issuer == id.Issuer && o.CAFile != id.CAFile }):
		return errors.New("identities with the same issuer must have the same ca_file")
	}
	return checkRights(id.Role, id.Clusters.Scope).Err()
}

// Authenticate returns what an ID token may do, by the first identity that it fits. Errors:
// ErrInvalid, ErrIssuerAway.
func (ids *Identities) Authenticate(ctx context.Context, text string) (*wire.Token, error) {
	if ids == nil {
		return nil, ErrInvalid
	}
	named := issuerOf(text)
	by := ids.issuers[named]
	if by == nil {
		return nil, fmt.Errorf("%w: no identity has the issuer %.200q", ErrInvalid, named)
	}
	t, err := by.verify(ctx, text)
	if err != nil {
		return nil, err
	}
	var claims idtoken.Claims
	if err := t.Claims(&claims); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	for _, id := range ids.all {
		if id.Issuer == t.Issuer && slices.Contains(t.Audience, id.Audience) && id.wants.Matches(claims) {
			return &wire.Token{
				ID: "oidc:" + id.Name + ":" + printable.Line(t.Subject), Role: id.Role, Clusters: id.Clusters.Scope,
				Created: t.IssuedAt.UTC(), CreatedBy: t.Issuer, Expires: t.Expiry.UTC(),
			}, nil
		}
	}
	return nil, &InvalidError{fmt.Sprintf("no identity in the control plane's --oidc-file matches the subject %q with the audience %q and its other claims", t.Subject, t.Audience)}
}

// issuerOf is whom a JWT claims to be of. It only chooses the keys that it is checked with.
func issuerOf(text string) string {
	_, rest, _ := strings.Cut(text, ".")
	payload, _, _ := strings.Cut(rest, ".")
	var claims struct {
		Issuer string `json:"iss"`
	}
	if b, err := base64.RawURLEncoding.DecodeString(payload); err != nil || json.Unmarshal(b, &claims) != nil {
		return ""
	}
	return claims.Issuer
}
