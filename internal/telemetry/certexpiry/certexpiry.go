// Package certexpiry publishes the validity of certificates as metrics. Sources are read at each scrape, so a renewal
// shows at once. A source that cannot be read has no series.
package certexpiry

import (
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

// Source is one kind of certificate.
type Source struct {
	Kind string // the label "certificate"; unique in a registry
	// Read returns the certificates by the label "name". It may be called concurrently. Nil values are skipped.
	Read func() map[string]*x509.Certificate
}

// File is a PEM file with a certificate chain, which expires with its earliest certificate. path may be empty.
func File(kind, path string) Source { return file(kind, path, Earliest) }

// CAFile is a PEM file of trusted CAs. The one that expires last counts, because a bundle may keep retired CAs.
func CAFile(kind, path string) Source { return file(kind, path, latest) }

func file(kind, path string, pick func([]byte) *x509.Certificate) Source {
	return Source{kind, func() map[string]*x509.Certificate {
		text, err := textfile.ReadPEM(path)
		if err != nil {
			return nil
		}
		return map[string]*x509.Certificate{path: pick(text)}
	}}
}

// Earliest returns the certificate in a PEM text that expires first, or nil.
func Earliest(text []byte) *x509.Certificate {
	if all := byExpiry(text); len(all) > 0 {
		return all[0]
	}
	return nil
}

func latest(text []byte) *x509.Certificate {
	if all := byExpiry(text); len(all) > 0 {
		return all[len(all)-1]
	}
	return nil
}

func byExpiry(text []byte) (all []*x509.Certificate) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil { // the key may be in the same file
			all = append(all, c)
		}
	}
	slices.SortFunc(all, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	return all
}

// Collector returns the metrics of the sources. A registry may have several such collectors.
func Collector(sources ...Source) prometheus.Collector { return &collector{sources} }

type collector struct{ sources []Source }

func (s Source) descs() (notBefore, notAfter *prometheus.Desc) {
	name, kind := []string{"name"}, prometheus.Labels{"certificate": s.Kind}
	return prometheus.NewDesc("redoubt_certificate_not_before_seconds", "Unix time from which a certificate is valid.", name, kind),
		prometheus.NewDesc("redoubt_certificate_not_after_seconds", "Unix time at which a certificate expires.", name, kind)
}

func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, s := range c.sources {
		notBefore, notAfter := s.descs()
		out <- notBefore
		out <- notAfter
	}
}

func (c *collector) Collect(out chan<- prometheus.Metric) {
	for _, s := range c.sources {
		notBefore, notAfter := s.descs()
		for name, cert := range s.Read() {
			if name = strings.ToValidUTF8(name, "?"); cert != nil {
				out <- prometheus.MustNewConstMetric(notBefore, prometheus.GaugeValue, float64(cert.NotBefore.Unix()), name)
				out <- prometheus.MustNewConstMetric(notAfter, prometheus.GaugeValue, float64(cert.NotAfter.Unix()), name)
			}
		}
	}
}
