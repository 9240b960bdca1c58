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
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/base/printable"
	"github.com/redoubtdb/redoubt/internal/base/textfile"
	"github.com/redoubtdb/redoubt/internal/base/yamljson"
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

	wants map[string]*regexp.Regexp // by claim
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
		id.wants = map[string]*regexp.Regexp{}
		want := func(claim, pattern string) {
			var wrong error
			id.wants[claim], wrong = regexp.Compile("^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*") + "$")
			err = errors.Join(err, wrong)
		}
		want("sub", id.Subject)
		for claim, pattern := range id.Claims {
			want(claim, pattern)
		}
	}
	return file.Identities, err
}

func (id *identity) check(before []identity) error {
	if err := spec.CheckName(id.Name); err != nil {
		return fmt.Errorf("name %w", err)
	}
	asked := id.Subject
	for _, pattern := range id.Claims {
		asked += pattern
	}
	_, twoSubjects := id.Claims["sub"]
	switch u, err := url.Parse(id.Issuer); {
	case err != nil || u.Scheme != "https" || u.Host == "":
		return fmt.Errorf("issuer must be an https URL that equals the iss claim, not %q", id.Issuer)
	case id.Audience == "":
		return errors.New("audience is required; without it, tokens issued for other services would be accepted")
	case id.Subject == "" || twoSubjects:
		return errors.New("subject is required, and must not be given as sub under claims")
	case strings.Trim(asked, "*") == "":
		return errors.New("this would accept every token from the issuer: specify a narrower subject, or claims")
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
	var claims map[string]json.RawMessage
	if err := t.Claims(&claims); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	for _, id := range ids.all {
		if id.Issuer == t.Issuer && slices.Contains(t.Audience, id.Audience) && id.fits(claims) {
			return &wire.Token{
				ID: "oidc:" + id.Name + ":" + printable.Line(t.Subject), Role: id.Role, Clusters: id.Clusters.Scope,
				Created: t.IssuedAt.UTC(), CreatedBy: t.Issuer, Expires: t.Expiry.UTC(),
			}, nil
		}
	}
	return nil, &InvalidError{fmt.Sprintf("no identity in the control plane's --oidc-file matches the subject %q with the audience %q and its other claims", t.Subject, t.Audience)}
}

// fits reports whether each claim that is asked for is as wanted; of a list, one element.
func (id *identity) fits(claims map[string]json.RawMessage) bool {
	for name, want := range id.wants {
		var values []json.RawMessage
		if json.Unmarshal(claims[name], &values) != nil {
			values = []json.RawMessage{claims[name]}
		}
		if !slices.ContainsFunc(values, func(v json.RawMessage) bool {
			text := string(v) // of a number, true or false
			_ = json.Unmarshal(v, &text)
			return len(v) > 0 && !strings.ContainsRune("{[n", rune(v[0])) && want.MatchString(text)
		}) {
			return false
		}
	}
	return true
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
