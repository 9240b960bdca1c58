package buckets

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func (f *front) startGoogle(t testenv.TB, endpoint string) (keys [2]string) {
	t.Helper()
	f.start(t, func(port string) testenv.Command {
		return testenv.Command{
			Name: "fake-gcs-server", Path: installed(t, "bin/fake-gcs-server"),
			Args: []string{"-backend=memory", "-scheme=http", "-host=127.0.0.1", "-port=" + port, "-log-level=error"},
		}
	}, func(ctx context.Context) (*http.Request, error) {
		return http.NewRequestWithContext(ctx, http.MethodPost, f.emulator+"/storage/v1/b", strings.NewReader(`{"name": "`+name+`"}`))
	})
	revoked := map[string]*atomic.Bool{"Bearer " + machineToken: {}}
	for i := range keys {
		id := fmt.Sprint("key-", i)
		keys[i], revoked["Bearer "+id] = f.addGoogleKey(t, endpoint, id), &f.revoked[i]
	}
	f.HandleFunc("GET /computeMetadata/v1/instance/service-accounts/default/token", func(w http.ResponseWriter, r *http.Request) {
		issue(w, r.Header.Get("Metadata-Flavor") == "Google", machineToken, "3599")
	})
	f.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		switch state := revoked[r.Header.Get("Authorization")]; {
		case state == nil || state.Load():
			googleError(w, http.StatusUnauthorized, "authError")
		case r.Method == http.MethodDelete && f.hasOtherGeneration(r):
			googleError(w, http.StatusPreconditionFailed, "conditionNotMet")
		default:
			f.proxy.ServeHTTP(w, r)
		}
	})
	return keys
}

// addGoogleKey returns the key file of a service account, whose token is its ID.
func (f *front) addGoogleKey(t testenv.TB, endpoint, id string) string {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	f.HandleFunc("POST /token/"+id, func(w http.ResponseWriter, r *http.Request) {
		jwt := r.FormValue("assertion")
		dot := strings.LastIndexByte(jwt, '.')
		signature, _ := base64.RawURLEncoding.DecodeString(jwt[dot+1:])
		digest := sha256.Sum256([]byte(jwt[:max(dot, 0)]))
		issue(w, rsa.VerifyPKCS1v15(&key.PublicKey, crypto.SHA256, digest[:], signature) == nil, id, "3599")
	})
	text, err := json.MarshalIndent(map[string]string{
		"type": "service_account", "client_email": "redoubt@shop.invalid", "private_key_id": id, "token_uri": endpoint + "/token/" + id,
		"private_key": string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})),
	}, "", "  ")
	must(t, err)
	return string(text)
}

// hasOtherGeneration evaluates the condition of a deletion, which fake-gcs-server ignores.
func (f *front) hasOtherGeneration(r *http.Request) bool {
	var object struct{ Generation string }
	described := httptest.NewRecorder()
	f.proxy.ServeHTTP(described, httptest.NewRequest(http.MethodGet, r.URL.EscapedPath(), nil))
	json.Unmarshal(described.Body.Bytes(), &object)
	want := r.URL.Query().Get("ifGenerationMatch")
	return want != "" && object.Generation != "" && object.Generation != want
}

func googleError(w http.ResponseWriter, status int, reason string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, `{"error": {"code": %d, "message": %q, "errors": [{"reason": %q}]}}`, status, http.StatusText(status), reason)
}
