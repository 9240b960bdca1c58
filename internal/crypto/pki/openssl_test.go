package pki_test

import (
	"testing"

	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestOpenSSL is in the external test package because testenv imports pki.
func TestOpenSSL(t *testing.T) {
	testenv.NeedsPrograms(t)
	pki.CheckWithOpenSSL(t)
}
