package fetch

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/test/oidcstub"
)

func TestKeys(t *testing.T) {
	published := oidcstub.NewOffline(t, "").Keys()
	plain := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a request without TLS") }))
	defer plain.Close()

	// The first part of the path is the tenant, as in Entra.
	srv := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		tenant, document, _ := strings.Cut(r.URL.Path[1:], "/")
		issuer, keysURL := "https://"+r.Host+"/"+tenant+"/", "https://"+r.Host+"/"+tenant+"/keys"
		switch {
		case tenant == "missing":
			http.NotFound(w, r)
		case tenant == "moved":
			http.Redirect(w, r, plain.URL, http.StatusFound)
		case tenant == "page", tenant == "empty" && document == "keys":
			fmt.Fprint(w, "<html>")
		case document == "keys":
			fmt.Fprint(w, published)
		case tenant == "common":
			fmt.Fprintf(w, `{"issuer":"https://%s/{tenantid}/","jwks_uri":%q}`, r.Host, keysURL)
		case tenant == "plain":
			fmt.Fprintf(w, `{"issuer":%q,"jwks_uri":%q}`, issuer, plain.URL)
		case document == ".well-known/openid-configuration":
			fmt.Fprintf(w, `{"issuer":%q,"jwks_uri":%q}`, issuer, keysURL)
		}
	}))
	defer srv.Close()
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: srv.Certificate().Raw}))

	if keys, err := Keys(t.Context(), idtoken.Issuer{URL: srv.URL + "/good/", CA: ca}); err != nil || len(keys.IDs()) != 1 {
		t.Errorf("got %v, %v", keys, err)
	}
	if _, err := Keys(t.Context(), idtoken.Issuer{URL: srv.URL + "/good/"}); err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("without the CA: %v", err)
	}
	for path, want := range map[string]string{
		"/good":     "must be exactly that",
		"/common/":  "{tenantid}",
		"/missing/": "404",
		"/moved/":   "only over https",
		"/plain/":   "only over https",
		"/page/":    "not a discovery document",
		"/empty/":   "not a JSON Web Key Set",
	} {
		if _, err := Keys(t.Context(), idtoken.Issuer{URL: srv.URL + path, CA: ca}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", path, err, want)
		}
	}
}
