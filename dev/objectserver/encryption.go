package objectserver

import (
	"net/http"
	"strings"

	"github.com/rclone/gofakes3"
)

// declineEncryption refuses a request that asks for encryption with a key of KMS or of the client's:
// who sends it counts on nobody reading without that key. AES256 keeps no reader out, and tools ask
// for it by habit, so that object is taken.
func (f *front) declineEncryption(r *http.Request) error {
	const (
		header = "X-Amz-Server-Side-Encryption"
		advice = "this S3 endpoint cannot encrypt: omit --store-encryption, and use --encryption-key"
	)
	switch method := r.Header.Get(header); {
	case strings.HasPrefix(method, "aws:kms") || r.Header.Get(header+"-Customer-Algorithm") != "":
		return gofakes3.ErrorMessage(gofakes3.ErrNotImplemented, advice)
	case method == "AES256":
		r.Header.Del(header)
		f.declined.Do(func() {
			f.log.Warn("server-side encryption was requested, but objects are stored unencrypted; " + advice)
		})
	}
	return nil
}
