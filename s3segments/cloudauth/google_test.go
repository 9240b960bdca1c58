package cloudauth

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

func TestGoogleFederationNeedsNoKey(t *testing.T) {
	sts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token": "for-%s", "token_type": "Bearer", "expires_in": 3600}`, r.FormValue("subject_token"))
	}))
	defer sts.Close()

	// The form that `gcloud iam workload-identity-pools create-cred-config` writes.
	token, config := filepath.Join(t.TempDir(), "token"), filepath.Join(t.TempDir(), "federation.json")
	text := fmt.Sprintf(`{
		"type": "external_account",
		"audience": "//iam.googleapis.com/projects/1/locations/global/workloadIdentityPools/shop/providers/servers",
		"subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
		"token_url": %q,
		"credential_source": {"file": %q}
	}`, sts.URL, token)
	err := errors.Join(os.WriteFile(token, []byte("the-machine"), 0o600), os.WriteFile(config, []byte(text), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv(GoogleKeyVariable, "")
	t.Setenv(GoogleFileVariable, config)

	credential, err := Google(Given{})
	if err != nil {
		t.Fatal(err)
	}
	r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
	err = credential.Authorize(r)
	if got := r.Header.Get("Authorization"); err != nil || got != "Bearer for-the-machine" {
		t.Errorf("got %q, %v", got, err)
	}
}
