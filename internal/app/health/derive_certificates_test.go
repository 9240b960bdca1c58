package health

import (
	"strings"
	"testing"
)

// Correcting the clock does not replace a certificate that it has issued.
func TestAdviceReplacesAPrematureCertificate(t *testing.T) {
	f := healthy()
	f.Fleet.Clusters[0].Certificates = []Certificate{{Of: "the endpoint's certificate", All: []Validity{{From: f.Now.Add(day), Until: f.Now.Add(90 * day)}}}}
	if got := Derive(f.Facts).Conditions; len(got) != 1 || !strings.Contains(got[0].Advice, "redoubt cluster restart shop") {
		t.Errorf("got %+v", got)
	}
}
