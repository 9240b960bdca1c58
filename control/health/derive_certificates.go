package health

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
)

// Validity is when a certificate may be used.
type Validity struct{ From, Until time.Time }

// Certificate is what a file holds or a server shows.
type Certificate struct {
	Of  string
	All []Validity
	// Authorities: any one of All may be the one in use. Otherwise they are a chain, and all count.
	Authorities bool
	// Served: it was asked of a server, and not read from a file.
	Served bool
	Err    error
	// Unattended is the node that it belongs to, if that has no running agent.
	Unattended string
}

// checkCertificates checks those that the control plane has issued. Doctor lists them only if something is wrong.
func (s subject) checkCertificates(c Cluster) {
	s.terse = true
	for _, certificate := range c.Certificates {
		if id := certificate.Unattended; id != "" && !slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.ID == id }) {
			continue // its machine is down, and it is renewed when that returns
		}
		certificate.check(s, condition.Of(condition.CertificateExpiring).Advice, condition.Of(condition.CertificateInvalid).Advice)
	}
	// The control plane switches to the next CA while the present one still outlasts a certificate.
	if replaced := c.CAExpiry.Add(-pki.Life); !c.CAExpiry.IsZero() && replaced.Sub(s.now()) < condition.CAMargin {
		s.in("CA").advise(condition.CertificateExpiring, warning,
			"the cluster's CA is due for replacement by "+replaced.UTC().Format(time.DateOnly)+", which locks out clients that lack the next one",
			"Run `redoubt cluster connection {cluster}`, and give the CA file to all clients. Then run `redoubt cluster rotate-ca {cluster}`.")
	}
}

// check checks the certificate's dates. renew says how to replace it, and premature what to do if it is not valid yet.
func (c Certificate) check(s subject, renew, premature string) {
	s, now := s.in(c.Of).under(condition.AreaCertificates), s.now()
	switch {
	case c.Err != nil && c.Served:
		s.unchecked(fmt.Sprintf("%s: %v", c.Of, c.Err), "Check that the server is running, and that this machine can connect to its TLS port.")
		return
	case c.Err != nil:
		s.unchecked(fmt.Sprintf("%s: %v", c.Of, c.Err), "Check that it exists, and that this machine can read it.")
		return
	case len(c.All) == 0:
		s.advise(condition.CertificateInvalid, critical, c.Of+" contains no certificate", "Specify a file in PEM format.")
		return
	}
	byEnd := func(a, b Validity) int { return cmp.Compare(a.Until.Unix(), b.Until.Unix()) }
	v := slices.MinFunc(c.All, byEnd)
	if c.Authorities {
		v = slices.MaxFunc(c.All, byEnd)
	}
	switch left := v.Until.Sub(now); {
	case left <= 0:
		s.advise(condition.CertificateExpiring, critical, c.Of+" expired "+roughly(-left)+" ago", renew)
	case now.Before(v.From):
		s.advise(condition.CertificateInvalid, critical, c.Of+" is not valid for another "+roughly(v.From.Sub(now)), premature)
	case left < min(condition.CertificateMargin, v.Until.Sub(v.From)/4): // short-lived ones are renewed later than that
		s.advise(condition.CertificateExpiring, warning, c.Of+" expires in "+roughly(left), renew)
	default:
		s.pass("%s is valid for %s", c.Of, roughly(left))
	}
}
