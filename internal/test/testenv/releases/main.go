// Command releases builds the programs of the earlier releases that tests start, so that no test has to.
package main

import (
	"log"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

func main() {
	if err := testenv.BuildReleases(); err != nil {
		log.Fatal(err)
	}
}
