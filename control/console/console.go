// Package console serves the page that shows clusters. Its files are served as they are written, hold
// no data, and need no token: the page asks the API with the one that its user gives it.
//
// The policy lets the page load and ask nothing but its own origin, and makes the browser refuse
// to turn a string into markup or code, so users' text stays text even after a mistake in a script.
package console

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"fmt"
	"net/http"
	"path"
	"strings"
	"time"
)

const root = "/console/"

const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

//go:embed files
var files embed.FS

// types are not left to package mime, which believes the machine's tables.
var types = map[string]string{".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}

// Serve answers a request for a file of the page, and leads a browser there from the root. It reports
// whether the request was one of these.
func Serve(w http.ResponseWriter, r *http.Request) bool {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		return false
	}
	if r.URL.Path+"/" == root || r.URL.Path == "/" && strings.Contains(r.Header.Get("Accept"), "text/html") {
		http.Redirect(w, r, root, http.StatusFound)
		return true
	}
	name, ok := strings.CutPrefix(r.URL.Path, root)
	if !ok {
		return false
	}
	if name == "" {
		name = "index.html"
	}
	b, err := content(name)
	if err != nil {
		return false
	}
	h := w.Header()
	h.Set("Content-Type", types[path.Ext(name)]+"; charset=utf-8")
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cache-Control", "no-cache")
	h.Set("ETag", fmt.Sprintf(`"%x"`, sha256.Sum256(b)))
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(b))
	return true
}

func content(name string) ([]byte, error) {
	if name == "runbooks.html" {
		return runbooksPage(), nil
	}
	return files.ReadFile("files/" + name)
}
