package cloudauth

import (
	"cmp"
	"context"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

// googleScope leaves the limits to IAM roles.
const googleScope = "https://www.googleapis.com/auth/cloud-platform"

// Google returns the first of: the given key, a key in the environment, and the application default credentials.
// The library's own search would remember for good that the metadata service did not answer once.
func Google(given Given) (Credential, error) {
	inline := strings.TrimSpace(os.Getenv(GoogleKeyVariable))
	switch {
	case given.Key != "":
		return googleKey(givenKey, []byte(given.Key))
	case given.File == "" && inline != "":
		return googleKey(GoogleKeyVariable, []byte(inline))
	}
	if file := cmp.Or(given.File, os.Getenv(GoogleFileVariable), gcloudLogin()); file != "" {
		text, err := textfile.Read(file)
		if err != nil {
			return nil, err
		}
		return googleKey(file, text)
	}
	return machineIdentity("the machine's service account, because "+GoogleFileVariable+" is not set",
		"http://"+cmp.Or(os.Getenv("GCE_METADATA_HOST"), metadataHost)+"/computeMetadata/v1/instance/service-accounts/default/token",
		http.Header{"Metadata-Flavor": {"Google"}}), nil
}

// gcloudLogin returns the file of `gcloud auth application-default login`, if it exists.
func gcloudLogin() string {
	home, _ := os.UserHomeDir() // a service may have none
	file := filepath.Join(cmp.Or(os.Getenv("CLOUDSDK_CONFIG"), home+"/.config/gcloud"), "application_default_credentials.json")
	if _, err := os.Stat(file); err != nil {
		return ""
	}
	return file
}

type googleFile struct {
	Type       google.CredentialsType `json:"type"`
	KeyID      string                 `json:"private_key_id"`
	PrivateKey string                 `json:"private_key"`
	Email      string                 `json:"client_email"`
}

// check names what keeps a service account's key from signing. Its errors quote nothing.
func (f googleFile) check() error {
	switch {
	case f.Type != google.ServiceAccount:
	case f.Email == "":
		return errors.New("the service account's key has no client_email: use the JSON file as Google issued it")
	case !isRSAKey(f.PrivateKey):
		return errors.New("the service account's private_key is damaged or missing: use the JSON file as Google issued it, or create a new key")
	}
	return nil
}

func isRSAKey(text string) bool {
	block, _ := pem.Decode([]byte(text))
	if block == nil {
		return false
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
	}
	_, isRSA := key.(*rsa.PrivateKey)
	return err == nil && isRSA
}

func googleKey(source string, text []byte) (Credential, error) {
	var f googleFile
	if json.Unmarshal(text, &f) != nil || f.Type == "" {
		return nil, fmt.Errorf("%s does not hold Google credentials in JSON", source)
	}
	return sharedBearer(source, func(ctx context.Context) (*oauth2.Token, error) {
		if err := f.check(); err != nil { // only here, because parsing the key is too slow for each request
			return nil, err
		}
		c, err := google.CredentialsFromJSONWithType(ctx, text, f.Type, googleScope)
		if err != nil {
			return nil, err
		}
		return c.TokenSource.Token()
	}, string(text)), nil
}

// GoogleKeyID returns the ID of a service account's key. It refuses a damaged key, and other kinds of credentials,
// which depend on one machine's files and programs. Its errors quote nothing.
func GoogleKeyID(text string) (string, error) {
	var f googleFile
	if json.Unmarshal([]byte(text), &f) != nil || f.Type != google.ServiceAccount {
		return "", errors.New("it is not the JSON key of a Google service account")
	}
	if f.KeyID == "" {
		return "", errors.New("the service account's key has no private_key_id: use the JSON file as Google issued it")
	}
	if err := f.check(); err != nil {
		return "", err
	}
	return f.KeyID, nil
}
