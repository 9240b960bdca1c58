package service

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

var proxyVariables = []string{"HTTPS_PROXY", "HTTP_PROXY", "NO_PROXY"}

func isProxy(name string) bool { return slices.Contains(proxyVariables, strings.ToUpper(name)) }

func isOfCloud(name string) bool {
	prefix, _, _ := strings.Cut(name, "_")
	return slices.Contains([]string{"AWS", "AZURE", "GOOGLE", "GCE"}, prefix)
}

// UseEnv sets the clouds' and the proxy's variables of EnvFile in this process, so that the setup reaches the bucket as the unit will.
func UseEnv() error {
	return use(EnvFile, func(name string) bool { return isOfCloud(name) || isProxy(name) })
}

// UseProxy sets the proxy variables of EnvFile that this process lacks.
func UseProxy() error { return use(EnvFile, isMissingProxy) }

func isMissingProxy(name string) bool {
	return isProxy(name) && os.Getenv(strings.ToUpper(name))+os.Getenv(strings.ToLower(name)) == ""
}

func use(file string, wanted func(name string) bool) error {
	text, err := textfile.Read(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for name, value := range variables(string(text)) {
		if wanted(name) {
			err = errors.Join(err, os.Setenv(name, value))
		}
	}
	return err
}

func variables(text string) map[string]string {
	all := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(line, "=")
		name, value = strings.TrimSpace(name), strings.Trim(strings.TrimSpace(value), `"'`)
		if value != "" {
			all[name] = value
		}
	}
	return all
}
