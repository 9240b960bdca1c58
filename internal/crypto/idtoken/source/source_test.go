package source

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/oidcstub"
)

func TestFileKeepsItsLastToken(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		issuer, path := oidcstub.NewOffline(t, "https://issuer.example"), filepath.Join(t.TempDir(), "token")
		first, second := issuer.Token("first", nil), issuer.Token("second", nil)
		write := func(text string) {
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			time.Sleep(rereadEvery)
		}

		write(`{"token":"` + first + `"}`)
		if _, err := OpenFile(path); err == nil || strings.Contains(err.Error(), first) {
			t.Errorf("a file with more than a token: %v", err)
		}
		write("\ufeff" + first + "\r\n")
		f, err := OpenFile(path)
		if err != nil {
			t.Fatal(err)
		}

		write("")
		if got, err := f.Token(); got != first || err == nil {
			t.Errorf("while the file is being written: %.20s, %v", got, err)
		}
		write(second)
		if got, err := f.Token(); got != second || err != nil {
			t.Errorf("after a renewal: %.20s, %v", got, err)
		}
	})
}

func TestSTSIsAskedAgainBeforeItsTokenExpires(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var issued atomic.Int64
		var down atomic.Bool
		s, err := startSTS(t.Context(), func(context.Context) (string, error) {
			if down.Load() {
				return "", errors.New("down")
			}
			return fmt.Sprint(issued.Add(1)), nil
		})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		expectAfter := func(d time.Duration, want string) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			if token, err := s.Token(); fmt.Sprint(token, " ", err) != want {
				t.Errorf("got %s %v, want %s", token, err, want)
			}
		}

		expectAfter(stsRenewEvery, "2 <nil>")
		down.Store(true)
		expectAfter(stsRenewEvery, "2 down")
		down.Store(false)
		expectAfter(stsRetryEvery, "3 <nil>")
	})
}

// fakeSTS gives a pod credentials for its role, and the role tokens for the audience "redoubt".
type fakeSTS struct {
	issuer   *oidcstub.Issuer
	sessions atomic.Int64
}

func (f *fakeSTS) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	action := r.FormValue("Action")
	answer := func(result string) {
		fmt.Fprintf(w, "<%sResponse><%[1]sResult>%s</%[1]sResult></%[1]sResponse>", action, result)
	}
	signed := strings.Contains(r.Header.Get("Authorization"), "/eu-west-1/sts/")
	switch {
	case action == "AssumeRoleWithWebIdentity":
		f.sessions.Add(1)
		end := time.Now().Add(stsLifetime + 30*time.Second).UTC().Format(time.RFC3339)
		answer("<Credentials><AccessKeyId>id</AccessKeyId><SecretAccessKey>key</SecretAccessKey><SessionToken>s</SessionToken><Expiration>" + end + "</Expiration></Credentials>")
	case action == "GetWebIdentityToken" && signed && r.FormValue("Audience.member.1") == "redoubt" && r.FormValue("SigningAlgorithm") == "RS256":
		answer("<WebIdentityToken>" + f.issuer.Token("role", nil) + "</WebIdentityToken>")
	default:
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, "<ErrorResponse><Error><Code>AccessDenied</Code><Message>no</Message></Error></ErrorResponse>")
	}
}

func TestRequestToSTS(t *testing.T) {
	fake := &fakeSTS{issuer: oidcstub.NewOffline(t, "https://account.tokens.sts.example")}
	srv := httptest.NewServer(fake)
	defer srv.Close()
	for name, value := range map[string]string{
		"AWS_ENDPOINT_URL_STS": srv.URL, "AWS_REGION": "eu-west-1", "AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "",
		"AWS_ROLE_ARN": "arn:aws:iam::123456789012:role/app", "AWS_WEB_IDENTITY_TOKEN_FILE": os.DevNull,
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
	} {
		t.Setenv(name, value)
	}

	s, err := OpenSTS(t.Context(), "redoubt")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if token, err := s.Token(); err != nil || !strings.HasPrefix(token, "eyJ") {
		t.Errorf("got %.20s, %v", token, err)
	}
	before := fake.sessions.Load()
	if err := s.renew(t.Context()); err != nil || fake.sessions.Load() == before {
		t.Errorf("credentials that would not outlast the next token are used again: %v", err)
	}

	if _, err := OpenSTS(t.Context(), "other"); err == nil || !strings.Contains(err.Error(), "allow sts:GetWebIdentityToken") {
		t.Errorf("a refusal: %v", err)
	}
}
