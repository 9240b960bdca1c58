// Package source gets a workload's current ID token, from a file or from AWS STS.
//
// A source keeps its last token when it cannot get a new one, because that may be valid for a while yet. It checks only
// the form of a token. Its errors never contain one.
package source

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

// rereadEvery bounds the reads of the file while many clients connect.
const rereadEvery = 100 * time.Millisecond

// File reads a token that another program keeps current, as the kubelet does. It is safe for concurrent use.
type File struct {
	path string

	mu    sync.Mutex
	read  time.Time
	token string
	err   error
}

// OpenFile fails unless the file has a token now.
func OpenFile(path string) (*File, error) {
	f := &File{path: path}
	_, err := f.Token()
	return f, err
}

// Token returns the newest token that could be read. An error says why there is no newer one.
func (f *File) Token() (string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.read) < rereadEvery {
		return f.token, f.err
	}

	token, err := readToken(f.path)
	if err == nil {
		f.token = token
	}
	f.read, f.err = time.Now(), err
	return f.token, f.err
}

func readToken(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()

	// UTF-16 takes two bytes for each character.
	b, err := io.ReadAll(io.LimitReader(file, 4*idtoken.MaxSize))
	if err != nil {
		return "", err
	}
	b, err = textfile.Decode(b)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}

	token := strings.TrimSpace(string(b))
	if _, err := idtoken.Parse(token); err != nil {
		return "", fmt.Errorf("%s must contain only a token: %w", path, err)
	}
	return token, nil
}
