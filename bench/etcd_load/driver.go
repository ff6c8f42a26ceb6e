// SPDX-License-Identifier: MPL-2.0

// The mode of light_load.py and interfaces.py. measuring.py describes the input and output of a driver.
package main

import (
	"bufio"
	"fmt"
	"os"
	"strings"

	"go.etcd.io/etcd/clientv3"
)

var clients []*clientv3.Client // Each one is connected to one member.

func leader() int {
	for member, client := range clients {
		if status := must(client.Status(ctx, client.Endpoints()[0])); status.Leader == status.Header.MemberId {
			return member
		}
	}
	expect(false, "no member leads")
	return 0
}

func drive() {
	clients = connectToEach()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		switch work, arguments, _ := strings.Cut(lines.Text(), " "); {
		case work == "leader":
			fmt.Println(leader())
		case work == "median":
			fmt.Println(quantile(latencies, 0.5).Seconds())
		case pacedLoads[work] != nil:
			fmt.Println(pace(work, arguments))
		default:
			fmt.Println(repeat(work, arguments))
		}
	}
}
