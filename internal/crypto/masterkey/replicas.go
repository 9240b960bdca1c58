package masterkey

import (
	"regexp"
	"strings"
)

var multiRegionARN = regexp.MustCompile(`arn:aws[a-z-]*:kms:[a-z0-9-]+:[0-9]+:key/mrk-[A-Za-z0-9-]+`)

// Same reports whether two IDs name one key. The replicas of a multi-Region key differ only in their region.
func Same(a, b string) bool {
	_, name, replicated := strings.Cut(a, ":key/mrk-")
	return a == b || replicated && strings.HasSuffix(b, ":key/mrk-"+name)
}

// Localize replaces each ARN of a multi-Region key in a text with that of its first replica among these keys, if any.
func (k *Keys) Localize(text []byte) []byte {
	return multiRegionARN.ReplaceAllFunc(text, func(arn []byte) []byte {
		if replicas := k.find(kmsPrefix + string(arn)); replicas != nil {
			return []byte(replicas.ARN())
		}
		return arn
	})
}
