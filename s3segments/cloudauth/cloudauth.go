// Package cloudauth authorizes requests to Google Cloud Storage and Azure Blob Storage, with a key or with the
// machine's identity. Credentials are looked up for each request, so a key file can be replaced while a process runs.
package cloudauth

import (
	"errors"
	"net/http"
)

// The environment variables with a key, or with the name of its file.
const (
	GoogleKeyVariable    = "GOOGLE_CREDENTIALS"
	GoogleFileVariable   = "GOOGLE_APPLICATION_CREDENTIALS"
	AzureAccountVariable = "AZURE_STORAGE_ACCOUNT"
	AzureKeyVariable     = "AZURE_STORAGE_KEY"
	AzureFileVariable    = "AZURE_STORAGE_KEY_FILE"
)

// ErrNoToken means that the service that issues tokens has failed or refused. Asking again may help.
var ErrNoToken = errors.New("cannot get a token")

// Credential is a key or an identity. It is safe for concurrent use.
type Credential interface {
	// Authorize adds the Authorization header to a request that is otherwise complete.
	Authorize(*http.Request) error
	// Rejected is told that the store has not accepted the header, and reports whether the next one may differ.
	Rejected() bool
	// Source says where the credential is from.
	Source() string
}

// Given is a key that takes precedence over the environment.
type Given struct{ Key, File string }

const givenKey = "the given key"
