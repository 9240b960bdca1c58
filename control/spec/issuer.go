package spec

import (
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/internal/text/moment"
)

// DefaultKeepKeys is Issuer.KeepKeys.
const DefaultKeepKeys = "24h"

const (
	// minKeepKeys leaves time for several attempts to fetch the keys.
	minKeepKeys = 15 * time.Minute
	maxKeepKeys = 30 * 24 * time.Hour

	// An issuer is copied into each of its users, and all users of an ACL are written in one transaction.
	maxIssuerText = 8 << 10
	maxClaimText  = 512
	maxClaims     = 8
)

// Issuer is an OpenID Connect provider whose tokens users may accept. Only an admin can change one.
type Issuer struct {
	Name string `json:"name"`
	URL  string `json:"url"`          // as in the claim iss of its tokens
	CA   string `json:"ca,omitempty"` // PEM; "": the system's CAs verify the URL
	// Keys is a JSON Web Key Set. If it is given, the issuer is never contacted.
	Keys string `json:"keys,omitempty"`
	// KeepKeys is how long fetched keys stay valid while the issuer is unavailable, such as "24h".
	KeepKeys string            `json:"keep_keys"`
	Tags     map[string]string `json:"tags"`
}

// IssuerStatus is what the control plane knows of an issuer's keys.
type IssuerStatus struct {
	Status  IssuerPhase `json:"status"`
	KeyIDs  []string    `json:"key_ids"`
	Fetched time.Time   `json:"fetched,omitzero"`
	Expires time.Time   `json:"expires,omitzero"` // unless the keys are fetched again
	Error   string      `json:"error,omitempty"`  // of the last attempt
}

// IssuerPhase says whether an issuer's tokens can be verified.
type IssuerPhase string

// The phases of an issuer.
const (
	IssuerPending IssuerPhase = "pending" // no attempt to fetch its keys has ended yet
	IssuerActive  IssuerPhase = "active"
	IssuerFailing IssuerPhase = "failing" // the last attempt has failed, but the keys are still valid
	IssuerExpired IssuerPhase = "expired" // there are no valid keys
)

// Default fills in what may be left out.
func (i *Issuer) Default() {
	if i.KeepKeys == "" {
		i.KeepKeys = DefaultKeepKeys
	}
	noNilMap(&i.Tags)
}

// Validate reports all that is wrong with an issuer. It does not contact it.
func (i *Issuer) Validate() Problems {
	var p Problems
	p.check("name", CheckName(i.Name))
	p.check("url", checkIssuerURL(i.URL))
	checkText(&p, "url", i.URL)
	switch {
	case i.CA != "" && i.Keys != "":
		p.add("ca", "must not be set together with keys, because the issuer is then never contacted")
	case i.CA != "":
		p.check("ca", checkIssuerCA(i.CA))
	case i.Keys != "":
		p.check("keys", checkIssuerKeys(i.Keys, i.URL))
	}
	keep, err := moment.ParseDuration(i.KeepKeys)
	if err != nil || keep < minKeepKeys || keep > maxKeepKeys {
		p.add("keep_keys", "must be a time from 15m to 30d, such as 24h, not %q", i.KeepKeys)
	}
	checkTags(&p, i.Tags)
	return p
}

func checkIssuerURL(text string) error {
	u, err := url.Parse(text)
	switch {
	case err == nil && u.User != nil:
		return errors.New("must not contain a login") // which is not repeated
	case len(text) > maxClaimText:
		return fmt.Errorf("must have at most %d bytes", maxClaimText)
	case err != nil || u.Scheme != "https" || u.Hostname() == "" || strings.ContainsAny(text, "?# "):
		return fmt.Errorf("must be an https URL that equals the tokens' claim iss, not %q", idtoken.Redact(text))
	case strings.Contains(u.Path, "/.well-known/"):
		return errors.New("must equal the tokens' claim iss, without /.well-known/ and what follows it")
	}
	return nil
}

func checkIssuerCA(text string) error {
	if len(text) > maxIssuerText {
		return fmt.Errorf("must have at most %d bytes: give only the CA of the issuer, or none for a public one", maxIssuerText)
	}
	block, rest := pem.Decode([]byte(text))
	if block == nil {
		return errors.New("must have a certificate in PEM format")
	}
	for ; block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			return fmt.Errorf("must have only certificates, but has a %.40q", block.Type)
		}
	}
	return nil
}

func checkIssuerKeys(text, issuerURL string) error {
	keys, err := idtoken.ParseKeysOf(issuerURL, []byte(text))
	if err != nil {
		return err
	}
	if n := len(keys.Encode()); n > maxIssuerText {
		return fmt.Errorf("the keys take %d bytes, and the limit is %d: leave out those that are no longer used", n, maxIssuerText)
	}
	return nil
}

// CheckChange reports what cannot be changed: the name and the URL. A subject means something else at another issuer.
func (i *Issuer) CheckChange(next *Issuer) Problems {
	p := sameName(i.Name, next.Name)
	if next.URL != i.URL {
		p.add("url", "cannot be changed: register another issuer, and update the users")
	}
	return p
}

// Source returns a valid issuer in the form that nodes get.
func (i *Issuer) Source() idtoken.Issuer {
	source := idtoken.Issuer{Name: i.Name, URL: i.URL, CA: i.CA}
	if i.Keys == "" {
		keep, _ := moment.ParseDuration(i.KeepKeys)
		source.KeepSeconds = int64(keep.Seconds())
		return source
	}

	// Keys that cannot be read must not turn into a request to fetch some.
	source.Keys = []byte("{}")
	if keys, err := idtoken.ParseKeysOf(i.URL, []byte(i.Keys)); err == nil {
		source.Keys = keys.Encode()
	}
	return source
}

// Trust returns the tokens that a user with the authentication ByToken accepts. issuer is the one that it names.
func (u *User) Trust(issuer Issuer) idtoken.Trust {
	return idtoken.Trust{Issuer: issuer.Source(), Audience: u.Audience, Subject: u.Subject, Claims: u.Claims}
}

// validateTokens checks the fields that only the authentication ByToken has.
func (u *User) validateTokens(p *Problems) {
	if u.Authentication != ByToken {
		given := map[string]bool{"issuer": u.Issuer != "", "audience": u.Audience != "", "subject": u.Subject != "", "claims": len(u.Claims) > 0}
		for _, field := range slices.Sorted(maps.Keys(given)) {
			if given[field] {
				p.add(field, "must be set only when authentication is %q", ByToken)
			}
		}
		return
	}

	if strings.Contains(u.Issuer, "://") {
		p.add("issuer", "must be the name of a registered issuer, not its URL; see `redoubt issuer ls`")
	} else {
		p.check("issuer", CheckName(u.Issuer))
	}
	p.check("audience", idtoken.CheckAudience(u.Audience))
	checkClaimText(p, "audience", u.Audience)
	p.check("subject", idtoken.CheckPattern(u.Subject, u.Claims))
	checkClaimText(p, "subject", u.Subject)

	if len(u.Claims) > maxClaims {
		p.add("claims", "must have at most %d entries, not %d", maxClaims, len(u.Claims))
		return
	}
	for _, name := range slices.Sorted(maps.Keys(u.Claims)) {
		path := "claims." + name
		switch {
		case name == "" || u.Claims[name] == "":
			p.add(path, "must have a name and a value")
		case slices.Contains([]string{"iss", "aud", "exp", "nbf", "iat"}, name):
			p.add(path, "is in every token, so it selects none")
		}
		checkClaimText(p, path, name+"="+u.Claims[name])
	}
}

func checkClaimText(p *Problems, path, text string) {
	switch {
	case idtoken.Redact(text) != text:
		p.add(path, "must be the value of a claim, not a token")
	case len(text) > maxClaimText:
		p.add(path, "must have at most %d bytes, not %d", maxClaimText, len(text))
	case strings.TrimSpace(text) != text:
		p.add(path, "must not begin or end with a space, as %q does", text)
	default:
		checkText(p, path, text)
	}
}
