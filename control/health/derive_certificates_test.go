package health

import (
	"strings"
	"testing"
	"time"
)

// Correcting the clock does not replace a certificate that it has issued.
func TestAdviceReplacesAPrematureCertificate(t *testing.T) {
	f := healthy()
	f.Fleet.Clusters[0].Certificates = []Certificate{{Of: "the endpoint's certificate", All: []Validity{{From: f.Now.Add(day), Until: f.Now.Add(90 * day)}}}}
	if got := Derive(f.Facts).Conditions; len(got) != 1 || !strings.Contains(got[0].Advice, "redoubt cluster restart shop") {
		t.Errorf("got %+v", got)
	}
}

func TestWarningPrecedesTheReplacementOfAClustersCA(t *testing.T) {
	for left, want := range map[time.Duration]int{181 * day: 0, 179 * day: 1} {
		f := healthy()
		f.cluster.CAExpiry = f.Now.Add(left)
		if got := Derive(f.Facts).Conditions; len(got) != want {
			t.Errorf("%v before it expires: %+v", left, got)
		}
	}
}

func TestExpiredCertificateWithoutAnAgentCountsOnlyIfItsNodeRuns(t *testing.T) {
	for node, want := range map[string]int{"replica": 1, "down": 0} {
		f := healthy()
		f.cluster.Certificates = []Certificate{{Unattended: node, All: []Validity{{Until: f.Now.Add(-day)}}}}
		if got := Derive(f.Facts).Conditions; len(got) != want {
			t.Errorf("%s: %+v", node, got)
		}
	}
}
