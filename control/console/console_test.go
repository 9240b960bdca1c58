package console

import (
	"net/http/httptest"
	"strings"
	"testing"
)

// What Serve leaves alone needs a token.
func TestOnlyThePageIsServed(t *testing.T) {
	for request, want := range map[string]bool{
		"GET /console": true, "GET /console/": true, "HEAD /console/main.js": true,
		"GET /": false, "POST /console/": false, "GET /main.js": false, "GET /console/none.js": false,
		"GET /console/../console.go": false, "GET /console/../v1/live": false, "GET /console/.": false,
	} {
		method, target, _ := strings.Cut(request, " ")
		if got := Serve(httptest.NewRecorder(), httptest.NewRequest(method, target, nil)); got != want {
			t.Errorf("%s: served is %v", request, got)
		}
	}
}

func TestRunbookMarkup(t *testing.T) {
	got := markup("**Run `a <{machine}>`**, see [X](#x) and [`y`](../y.md#z).")
	if want := `<b>Run <code>a &lt;SERVER&gt;</code></b>, see <a href="#x">X</a> and <code>y</code> (docs/y.md#z).`; got != want {
		t.Error(got)
	}
}
