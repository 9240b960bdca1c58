package s3segments

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// awsFiles has the SDK read files of the test, and nothing else.
func awsFiles(t *testing.T) (credentials, config string) {
	t.Helper()
	containerCredentials(t)
	dir := t.TempDir()
	credentials, config = filepath.Join(dir, "credentials"), filepath.Join(dir, "config")
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", "")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", credentials)
	t.Setenv("AWS_CONFIG_FILE", config)
	return credentials, config
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
}

func keysFile(key, secret string) string {
	return fmt.Sprintf("[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n", key, secret)
}

// chainStore is a Store with the keys of the SDK's default chain.
func chainStore(t *testing.T, cfg Config) *Store {
	t.Helper()
	cfg.AccessKey, cfg.SecretKey = "", ""
	return openStore(t, cfg)
}

func TestKeysRenewedInTheirFile(t *testing.T) {
	cfg := startS3(t)
	file, _ := awsFiles(t)
	write(t, file, keysFile("key", "secret"))
	s := chainStore(t, cfg)
	if err := s.Put(t.Context(), "k", nil, PutOptions{}); err != nil {
		t.Fatal(err)
	}
	write(t, file, keysFile("expired", "secret"))
	if err := s.Put(t.Context(), "k", nil, PutOptions{}); err == nil || !strings.Contains(err.Error(), "the credentials are from "+file) {
		t.Errorf("with other keys: %v", err)
	}
	if o, _ := s.Outage(); !strings.HasPrefix(o.Reason(), "InvalidAccessKeyId: ") || !strings.Contains(o.Reason(), file) {
		t.Errorf("reason: %s", o.Reason())
	}
	write(t, file, "[default\n") // half written
	if err := s.Put(t.Context(), "k", nil, PutOptions{}); err == nil {
		t.Error("put with a broken file and refused keys")
	}
	write(t, file, keysFile("key", "secret"))
	if err := s.Put(t.Context(), "k", nil, PutOptions{}); err != nil {
		t.Errorf("with renewed keys: %v", err)
	}
	write(t, file, "[default\n")
	if err := s.Put(t.Context(), "k", nil, PutOptions{}); err != nil {
		t.Errorf("keys that hold, of a file that is broken now: %v", err)
	}
}

// A program that does not say when its keys end is asked again once they are refused, and
// not more often than every renewAfter.
func TestKeysOfAProgram(t *testing.T) {
	testenv.NeedsPrograms(t)
	cfg := startS3(t)
	_, config := awsFiles(t)
	dir := t.TempDir()
	program, runs := filepath.Join(dir, "keys"), filepath.Join(dir, "runs")
	say := func(key string) {
		write(t, program, fmt.Sprintf("#!/bin/sh\necho >> %s\necho '{\"Version\": 1, \"AccessKeyId\": \"%s\", \"SecretAccessKey\": \"secret\"}'\n", runs, key))
	}
	say("old")
	write(t, config, "[default]\ncredential_process = "+program+"\n")
	s := chainStore(t, cfg)
	for range 3 {
		if err := s.Put(t.Context(), "k", nil, PutOptions{}); err == nil || !strings.Contains(err.Error(), "the credentials are from ProcessProvider") {
			t.Errorf("refused keys: %v", err)
		}
	}
	if b, err := os.ReadFile(runs); err != nil || len(b) != 1 {
		t.Errorf("the program ran %d times: %v", len(b), err)
	}
	say("key")
	s.keys.made = s.keys.made.Add(-renewAfter)
	if err := s.Put(t.Context(), "k", nil, PutOptions{}); err != nil {
		t.Errorf("renewed: %v", err)
	}
}

// The token of a web identity is a file, too; STS gives keys for it.
func TestKeysOfAWebIdentity(t *testing.T) {
	cfg := startS3(t)
	awsFiles(t)
	var asked atomic.Value
	sts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token := r.FormValue("WebIdentityToken")
		asked.Store(token)
		w.Header().Set("Content-Type", "text/xml")
		_, _ = io.WriteString(w, `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>`+token+
			`</AccessKeyId><SecretAccessKey>secret</SecretAccessKey><SessionToken>s</SessionToken><Expiration>`+
			time.Now().Add(time.Hour).UTC().Format(time.RFC3339)+`</Expiration></Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`)
	}))
	t.Cleanup(sts.Close)
	token := filepath.Join(t.TempDir(), "token")
	write(t, token, "old")
	for name, value := range map[string]string{
		"AWS_ENDPOINT_URL_STS": sts.URL, "AWS_WEB_IDENTITY_TOKEN_FILE": token, "AWS_ROLE_ARN": "arn:aws:iam::1:role/r", "AWS_REGION": "us-east-1",
	} {
		t.Setenv(name, value)
	}
	s := chainStore(t, cfg)
	if err := s.Put(t.Context(), "k", nil, PutOptions{}); err == nil || !strings.Contains(err.Error(), "the credentials are from WebIdentityCredentials") {
		t.Errorf("refused keys: %v", err)
	}
	write(t, token, "key")
	s.keys.made = s.keys.made.Add(-renewAfter)
	if err := s.Put(t.Context(), "k", nil, PutOptions{}); err != nil || asked.Load() != "key" {
		t.Errorf("renewed: %v, asked with %v", err, asked.Load())
	}
}

// Nobody can give a process another environment: what is refused says so.
func TestKeysOfTheEnvironment(t *testing.T) {
	cfg := startS3(t)
	awsFiles(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "old")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	if err := chainStore(t, cfg).Put(t.Context(), "k", nil, PutOptions{}); err == nil || !strings.Contains(err.Error(), "the credentials are from AWS_ACCESS_KEY_ID: restart") {
		t.Errorf("got %v", err)
	}
}
