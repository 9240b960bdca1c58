package health

import (
	"github.com/redoubtdb/redoubt/internal/app/doctor"
	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
)

// Certificate is what a file holds or a server shows.
type Certificate = doctor.Certificate

// Validity is when a certificate may be used.
type Validity = doctor.Validity

func (s subject) checkCertificates(c Cluster) {
	for _, certificate := range c.Certificates {
		var r doctor.Report
		if certificate.Judge(&r, s.now()); r[0].Level != doctor.OK {
			s.in(certificate.Of).add(condition.CertificateExpiring, severities[r[0].Level], "%s", r[0].Text)
		}
	}
}
