package masterkey

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

// keyText is one key of a file, without white space and comments. It may span lines.
type keyText struct {
	text string
	line int // on which it begins, from 1; 0: the file has no first key
	// stray is the first line with a character of neither hexadecimal nor base64; 0: none.
	stray int
}

// parseSecrets returns the keys of a file. Its errors quote nothing.
func parseSecrets(content []byte) ([][]byte, error) {
	// Plain text of this length is a password, or half a key.
	if len(content) == keySize && slices.ContainsFunc(content, func(c byte) bool { return c > '~' || c < '\t' }) {
		return [][]byte{content}, nil
	}
	text, err := textfile.Decode(content)
	if err != nil {
		return nil, fmt.Errorf("it has %d bytes, but a raw key has %d; as text: %w", len(content), keySize, err)
	}
	var secrets [][]byte
	for _, k := range splitKeys(string(text)) {
		secret, err := k.decode()
		if err != nil {
			return nil, err
		}
		secrets = append(secrets, secret)
	}
	return secrets, nil
}

func splitKeys(text string) (keys []keyText) {
	var current keyText
	var words []string
	finish := func() {
		current.text = strings.Trim(strings.Join(words, ""), `"'=`)
		keys, words = append(keys, current), nil
	}
	for i, line := range strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n") {
		line, _, _ = strings.Cut(line, "#")
		for j, part := range strings.Split(line, furtherKey) {
			if j > 0 {
				finish()
				current = keyText{line: i + 1}
			}
			for _, word := range strings.Fields(part) {
				if words = append(words, word); current.line == 0 {
					current.line = i + 1
				}
				if current.stray == 0 && strings.ContainsFunc(word, isStray) {
					current.stray = i + 1
				}
			}
		}
	}
	finish()
	return keys
}

func isStray(r rune) bool {
	return !('0' <= r && r <= '9' || 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || strings.ContainsRune(`+/-_="'`, r))
}

func (k keyText) decode() ([]byte, error) {
	for _, decode := range []func(string) ([]byte, error){hex.DecodeString, base64.RawStdEncoding.DecodeString, base64.RawURLEncoding.DecodeString} {
		if secret, err := decode(k.text); err == nil && len(secret) == keySize {
			return secret, nil
		}
	}
	inHex, inBase64 := hex.EncodedLen(keySize), base64.StdEncoding.EncodedLen(keySize)
	switch {
	case k.line == 0:
		return nil, fmt.Errorf("it has no key, or none before %q", furtherKey)
	case k.stray != 0:
		return nil, fmt.Errorf("line %d is neither a key in hexadecimal or base64, nor a comment that begins with #", k.stray)
	case len(k.text) == inHex:
		return nil, fmt.Errorf("the key that begins on line %d has a character that is no hexadecimal digit", k.line)
	}
	return nil, fmt.Errorf("the key that begins on line %d has %d characters, instead of %d in hexadecimal or %d in base64", k.line, len(k.text), inHex, inBase64)
}
