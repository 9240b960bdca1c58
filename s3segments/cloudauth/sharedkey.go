package cloudauth

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var azureKeyLine = regexp.MustCompile(`(?m)^[ \t]*(?:export[ \t]+)?(` + AzureAccountVariable + `|` + AzureKeyVariable + `)[ \t]*=[ \t]*["']?([^\s"']*)`)

// ParseAzureKey reads an environment file with a storage account's name and key. Its errors quote nothing.
func ParseAzureKey(text string) (account, key string, _ error) {
	values := map[string]string{}
	for _, m := range azureKeyLine.FindAllStringSubmatch(text, -1) {
		if values[m[1]] != "" {
			return "", "", fmt.Errorf("it sets %s twice", m[1])
		}
		values[m[1]] = m[2]
	}
	if account, key = values[AzureAccountVariable], values[AzureKeyVariable]; account == "" || key == "" {
		return "", "", fmt.Errorf("it must have the lines %s=NAME and %s=KEY", AzureAccountVariable, AzureKeyVariable)
	}
	_, err := newSharedKey(AzureKeyVariable, account, key)
	return account, key, err
}

// FormatAzureKey writes what ParseAzureKey reads.
func FormatAzureKey(account, key string) string {
	return AzureAccountVariable + "=" + account + "\n" + AzureKeyVariable + "=" + key + "\n"
}

// sharedKey is a Credential that signs with a storage account's key.
type sharedKey struct {
	source, account string
	key             []byte
}

func newSharedKey(source, account, key string) (Credential, error) {
	raw, err := base64.StdEncoding.DecodeString(strings.TrimSpace(key))
	if err != nil {
		return nil, fmt.Errorf("%s is not a storage account's key in base64", source)
	}
	return sharedKey{source, account, raw}, nil
}

func (k sharedKey) Source() string { return k.source }
func (k sharedKey) Rejected() bool { return false }

func (k sharedKey) Authorize(r *http.Request) error {
	mac := hmac.New(sha256.New, k.key)
	mac.Write([]byte(signedText(k.account, r)))
	r.Header.Set("Authorization", "SharedKey "+k.account+":"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	return nil
}

var signedHeaders = []string{
	"content-encoding", "content-language", "content-length", "content-md5", "content-type", "date",
	"if-modified-since", "if-match", "if-none-match", "if-unmodified-since", "range",
}

// signedText is the canonical form of a request in the Shared Key scheme.
func signedText(account string, r *http.Request) string {
	header, query := byLowerName(r.Header), byLowerName(r.URL.Query())
	if r.ContentLength > 0 {
		header["content-length"] = strconv.FormatInt(r.ContentLength, 10)
	}
	lines := []string{r.Method}
	for _, name := range signedHeaders {
		lines = append(lines, header[name])
	}
	for _, name := range slices.SortedFunc(maps.Keys(header), compareHeaders) {
		if strings.HasPrefix(name, "x-ms-") {
			lines = append(lines, name+":"+strings.TrimSpace(header[name]))
		}
	}
	lines = append(lines, "/"+account+r.URL.EscapedPath())
	for _, name := range slices.Sorted(maps.Keys(query)) {
		lines = append(lines, name+":"+query[name])
	}
	return strings.Join(lines, "\n")
}

func byLowerName(all map[string][]string) map[string]string {
	lower := make(map[string]string, len(all))
	for name, values := range all {
		lower[strings.ToLower(name)] = strings.Join(values, ",")
	}
	return lower
}

// The service does not sort headers by their bytes: it skips hyphens, and puts an underscore before the digits.
var collation = strings.NewReplacer("-", "", "_", " ")

func compareHeaders(a, b string) int { return cmp.Compare(collation.Replace(a), collation.Replace(b)) }
