package s3segments

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"net/http"
	"testing"
)

// multipartChecksum is a store that reports a given checksum for each object.
type multipartChecksum struct {
	*faults
	sum string
}

func (s *multipartChecksum) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := s.faults.RoundTrip(r)
	if err == nil && r.Method == http.MethodGet && resp.StatusCode == http.StatusOK {
		resp.Header.Set("X-Amz-Checksum-Crc32", s.sum)
	}
	return resp, err
}

func TestEmptiedObjectIsDamaged(t *testing.T) {
	t.Parallel()
	cfg := startS3(t)
	cfg.Transport, cfg.Attempts = &multipartChecksum{&faults{next: &http.Transport{}}, "PrpD0g=="}, 2
	s := openStore(t, cfg)
	if err := s.Put(t.Context(), "emptied", nil, PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Get(t.Context(), "emptied"); !errors.Is(err, ErrDamaged) {
		t.Error(err)
	}
}

func TestMultipartChecksumWithoutItsSuffix(t *testing.T) {
	t.Parallel()
	cfg := startS3(t)
	body := make([]byte, multipartFrom+1)
	rand.NewChaCha8([32]byte{}).Read(body)
	var sums []byte
	for _, part := range [][]byte{body[:8<<20], body[8<<20 : 16<<20], body[16<<20:]} {
		sums = binary.BigEndian.AppendUint32(sums, crc32.ChecksumIEEE(part))
	}
	composite := base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(sums)))
	for key, c := range map[string]struct {
		metadata map[string]string
		reported string
	}{
		"spill":    {map[string]string{"checksum": checksumText(body)}, composite},
		"snapshot": {map[string]string{"checksum": fmt.Sprintf("sha256:%x", sha256.Sum256(body))}, "AAAAAA=="},
		"other":    {nil, composite},
	} {
		f := &faults{next: &http.Transport{}}
		cfg.Transport, cfg.Attempts = &multipartChecksum{f, c.reported}, 2
		s := openStore(t, cfg)
		if err := s.Put(t.Context(), key, body, PutOptions{IfNoneMatch: true, Metadata: c.metadata}); err != nil {
			t.Fatal(err)
		}
		if got, err := s.Get(t.Context(), key); err != nil || !bytes.Equal(got, body) || f.count("GET") != 1 {
			t.Errorf("%s: %d bytes after %d requests, %v", key, len(got), f.count("GET"), err)
		}
		f.all("GET", garbled)
		if _, err := s.Get(t.Context(), key); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s with a flipped bit: %v", key, err)
		}
		f.all("GET", none)

		// A retry compares the stored object with its own.
		f.on("CompleteMultipartUpload", lostAnswer)
		if err := s.Put(t.Context(), key, body, PutOptions{IfNoneMatch: true, Metadata: c.metadata}); err != nil {
			t.Errorf("%s after a lost response: %v", key, err)
		}
	}
}
