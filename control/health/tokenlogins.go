package health

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

// checkTokenLogins covers the users that log in with tokens. Probes do not log in, and so cannot find these faults.
func (s subject) checkTokenLogins(c Cluster) {
	now := s.now()
	for _, id := range slices.Sorted(maps.Keys(c.IssuerKeys)) {
		r := c.IssuerKeys[id]
		url, why := printable.Line(r.URL), printable.Line(r.Error)
		issuer := s.in("issuer " + url)
		switch {
		case r.Error == "" && now.Before(r.Expires):
		case r.Error == "":
			issuer.add(condition.IssuerUnavailable, critical, "new logins with tokens of %s fail, because no control plane has fetched its keys since %s", url, r.Fetched.Format(time.RFC3339))
		case !now.Before(r.Expires):
			issuer.add(condition.IssuerUnavailable, critical, "new logins with tokens of %s fail, because its keys cannot be fetched: %s", url, why)
		case now.Sub(r.FailingSince) >= condition.IssuerGrace:
			issuer.add(condition.IssuerUnavailable, warning, "the keys of issuer %s cannot be fetched, and expire at %s: %s", url, r.Expires.Format(time.RFC3339), why)
		}
	}

	for _, url := range mismatchedIssuers(c.Nodes) {
		url = printable.Line(url)
		s.in("issuer "+url).add(condition.IssuerKeyUnknown, warning, "logins with tokens of %s have failed, because none of the keys from its --keys-file has signed them", url)
	}

	if !c.TokenUsers && len(c.IssuerKeys) == 0 {
		return
	}
	var old []string
	for _, n := range c.Nodes {
		if !n.TokenLogins {
			old = append(old, n.ID)
		}
	}
	if len(old) > 0 {
		s.add(condition.TokenLoginUnsupported, warning, "logins with tokens fail on these nodes, which are too old: %s", strings.Join(old, ", "))
	}
}

// mismatchedIssuers returns the sorted URLs of the issuers whose given keys have recently refused a token on any node.
func mismatchedIssuers(nodes []Node) []string {
	var urls []string
	for _, n := range nodes {
		if n.Answer.Vitals == nil {
			continue
		}
		for url, age := range n.Answer.Vitals.KeyMismatches {
			if age < condition.KeyMismatchShown {
				urls = append(urls, url)
			}
		}
	}
	slices.Sort(urls)
	return slices.Compact(urls)
}
