package importer

import (
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/jobs/importer/spool"
)

// The control plane rewords only the phrases that an error wraps.
func TestErrorsWrapTheirAdvice(t *testing.T) {
	for phrase, err := range map[advice.Phrase]error{
		advice.AwaitResharding: atTarget(ErrResharding),
		advice.Replace:         differs(errors.New("a key is missing")),
		advice.TempDir:         new(importer).advise(spool.ErrDisk),
		advice.WritersStopped:  errStopWriters,
	} {
		if !errors.Is(err, phrase) {
			t.Errorf("%q does not wrap %q", err, phrase)
		}
	}
}

func TestProgressKeepsTheCausesOfItsProblem(t *testing.T) {
	var m meter
	m.start(nil)
	if p := m.now(); p.Problem != "" || p.Cause != nil {
		t.Errorf("without a problem: %+v", p)
	}
	m.problem("target", ErrResharding)
	m.problem("source", errors.New("no route"))
	p := m.now()
	if want := "no route; " + ErrResharding.Error(); p.Problem != want || !errors.Is(p.Cause, advice.AwaitResharding) {
		t.Errorf("got %+v, want %q", p, want)
	}
}
