package s3segments

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// intact decides about a body that does not match the CRC-32 that the store has reported.
//
// The checksum of a multipart object covers the checksums of its parts, which S3 marks with the suffix -N. Some
// stores omit that, and the SDK then takes it for the checksum of the body. So our own checksum in the
// metadata decides. An object without one must match the reported checksum part by part.
func intact(body []byte, metadata map[string]string, reported string) bool {
	switch own := metadata["checksum"]; {
	case strings.HasPrefix(own, "crc32c:"):
		return own == checksumText(body)
	case strings.HasPrefix(own, "sha256:"):
		h := sha256.New()
		for piece := range slices.Chunk(body, large.From) { // see package large
			h.Write(piece)
		}
		return own == fmt.Sprintf("sha256:%x", h.Sum(nil))
	}
	return len(body) > multipartFrom && reported == compositeCRC32(body)
}

// compositeCRC32 is the checksum of a body that putParts has uploaded, without the suffix.
func compositeCRC32(body []byte) string {
	h := crc32.NewIEEE()
	for part := range slices.Chunk(body, int(partSize(int64(len(body))))) {
		h.Write(binary.BigEndian.AppendUint32(nil, large.Checksum(part, crc32.IEEETable)))
	}
	return base64.StdEncoding.EncodeToString(h.Sum(nil))
}
