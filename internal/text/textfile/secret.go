package textfile

import (
	"fmt"
	"io"
	"os"
	"strings"
)

// maxFile is far more than any file of secrets or certificates holds. It ends the reading of a wrong one, such as a device.
const maxFile = 16 << 20

// Read returns the decoded text of a small file, such as one with a key or certificates. Errors name the file, and
// never quote its content.
func Read(path string) ([]byte, error) {
	b, err := readRaw(path)
	if err != nil {
		return nil, err
	}
	if b, err = Decode(b); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return b, nil
}

// ReadPEM is Read for a file of PEM blocks. The text between blocks may be in any encoding.
func ReadPEM(path string) ([]byte, error) {
	b, err := readRaw(path)
	if text, err := Decode(b); err == nil {
		b = text
	}
	// Concatenated files each bring their own byte-order mark.
	return []byte(lineEnds.Replace(strings.ReplaceAll(string(b), "\ufeff", ""))), err
}

func readRaw(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if len(b) > maxFile {
		return nil, fmt.Errorf("%s is larger than %d MiB: check that it is the right file", path, maxFile>>20)
	}
	return b, err
}

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// Lines returns the lines of a text that are not blank, without their line endings. Spaces are kept, because they can
// be part of a password.
func Lines(text []byte) (lines []string) {
	for line := range strings.SplitSeq(lineEnds.Replace(string(text)), "\n") {
		if strings.TrimSpace(line) != "" {
			lines = append(lines, line)
		}
	}
	return lines
}

// ReadPassword returns the only line of a file that is not blank.
func ReadPassword(path string) (string, error) {
	text, err := Read(path)
	if err != nil {
		return "", err
	}
	switch lines := Lines(text); len(lines) {
	case 0:
		return "", fmt.Errorf("%s contains no password", path)
	case 1:
		return lines[0], nil
	default:
		return "", fmt.Errorf("%s has %d lines of text, but must contain only the password, on one line", path, len(lines))
	}
}
