package cloudauth

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/oauth2"

	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestTokenOutlastsAnOutageOfItsIssuer(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var failure error
		asked := 0
		b := &bearer{fetch: func(context.Context) (*oauth2.Token, error) {
			asked++
			return &oauth2.Token{AccessToken: fmt.Sprint(asked), Expiry: time.Now().Add(time.Hour)}, failure
		}}
		after := func(d time.Duration, want string, requests int) {
			t.Helper()
			time.Sleep(d)
			got, err := b.token(t.Context())
			if synctest.Wait(); got != want || (err != nil) != (want == "") || asked != requests {
				t.Errorf("got token %q after %d requests: %v", got, asked, err)
			}
		}
		after(0, "1", 1)
		after(29*time.Minute, "1", 1)
		after(time.Minute, "1", 2) // it does not wait for the renewal
		failure = errors.New("unavailable")
		after(40*time.Minute, "2", 3)
		after(time.Second, "2", 3)
		after(20*time.Minute, "", 4)
		failure = nil
		after(0, "", 4)
		after(failurePause, "5", 5)
		b.Rejected()
		after(minAge, "5", 5)
		b.Rejected()
		after(0, "6", 6)
	})
}

// Finding a credential sends no request.
func TestOrderOfCredentials(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	for _, name := range []string{GoogleKeyVariable, GoogleFileVariable, AzureAccountVariable, AzureKeyVariable, AzureFileVariable, "AZURE_CLIENT_SECRET", "AZURE_FEDERATED_TOKEN_FILE"} {
		t.Setenv(name, "")
	}
	t.Setenv("AZURE_TENANT_ID", "tenant")
	const key = `{"type": "service_account"}`
	azure := func(g Given) (Credential, error) { return Azure("shop", g) }
	ofOther := file("other", FormatAzureKey("other", "a2V5"))
	for _, c := range []struct { // each row adds a variable
		find        func(Given) (Credential, error)
		name, value string
		given, want string
	}{
		{Google, "CLOUDSDK_CONFIG", t.TempDir(), "", "the machine's service account"},
		{Google, "CLOUDSDK_CONFIG", dir, "", file("application_default_credentials.json", key)},
		{Google, GoogleFileVariable, filepath.Join(dir, "missing"), "", "no such file"},
		{Google, GoogleFileVariable, file("secret", "hunter2"), "", "does not hold Google credentials"},
		{Google, GoogleKeyVariable, key, "", GoogleKeyVariable},
		{Google, GoogleKeyVariable, key, file("given", key), "/given"},

		{azure, "AZURE_CLIENT_ID", "app", "", "managed identity"},
		{azure, "AZURE_CLIENT_SECRET", "hunter2", "", "the application app"},
		{azure, AzureFileVariable, ofOther, "", "the application app"},
		{azure, AzureFileVariable, file("own", "export AZURE_STORAGE_ACCOUNT='shop'\r\nAZURE_STORAGE_KEY = \"a2V5\" # new\n"), "", "/own"},
		{azure, AzureKeyVariable, "hunter2", "", "is not a storage account's key"},
		{azure, AzureAccountVariable, "other", "", "/own"},
		{azure, AzureAccountVariable, "shop", ofOther, "does not hold a key of the account shop"},
	} {
		t.Setenv(c.name, c.value)
		found, err := c.find(Given{File: c.given})
		got := fmt.Sprint(err)
		if err == nil {
			got = found.Source()
		}
		if !strings.Contains(got, c.want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s=%s: got %q, want %q", c.name, c.value, got, c.want)
		}
	}
}

func TestDamagedGoogleKeyIsNamed(t *testing.T) {
	c, err := Google(Given{Key: `{"type": "service_account", "client_email": "a@b.invalid", "token_uri": "http://127.0.0.1:1", "private_key": "hunter2"}`})
	if err == nil {
		err = c.Authorize(httptest.NewRequest(http.MethodGet, "/", nil))
	}
	if got := fmt.Sprint(err); !strings.Contains(got, "private_key is damaged") || strings.Contains(got, "asn1") || strings.Contains(got, "hunter2") {
		t.Error(got)
	}
}

func TestKeyFilesFromWindows(t *testing.T) {
	saved := func(text string) Given {
		file := filepath.Join(t.TempDir(), "key")
		if err := os.WriteFile(file, []byte("\ufeff"+text+"\r\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		return Given{File: file}
	}
	if _, err := Azure("shop", saved("AZURE_STORAGE_ACCOUNT=shop\r\nAZURE_STORAGE_KEY=a2V5")); err != nil {
		t.Error(err)
	}
	if _, err := Google(saved(`{"type": "service_account"}`)); err != nil {
		t.Error(err)
	}
}
