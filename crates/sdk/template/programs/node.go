// A node for the `broadcast` workload: every value that one node accepts must reach all nodes.
//
// Messages are JSON lines on standard input and output. Standard error is the log.
// The node answers clients at once, and sends each value to each peer until the peer acknowledges it.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/rand"
	"os"
	"slices"
	"sync"
	"time"
)

type object = map[string]any

type request struct {
	Type     string   `json:"type"`
	MsgID    *int     `json:"msg_id"`
	NodeID   string   `json:"node_id"`
	NodeIDs  []string `json:"node_ids"`
	Message  int      `json:"message"`
	Messages []int    `json:"messages"`
}

type node struct {
	sync.Mutex // Guards the fields below and standard output.

	id             string
	values         []int            // In memory only: a crash loses them.
	unacknowledged map[string][]int // By peer.
}

func (n *node) send(dest string, body object) {
	if err := json.NewEncoder(os.Stdout).Encode(object{"src": n.id, "dest": dest, "body": body}); err != nil {
		log.Fatal(err)
	}
}

func (n *node) learn(value int, src string) {
	if at, known := slices.BinarySearch(n.values, value); !known {
		n.values = slices.Insert(n.values, at, value)
		fmt.Fprintf(os.Stderr, "learned %d from %s\n", value, src)
		for peer, pending := range n.unacknowledged {
			n.unacknowledged[peer] = append(pending, value)
		}
	}
}

// handle returns the reply, or nil if the message needs none.
func (n *node) handle(src string, body request) object {
	switch body.Type {
	case "init":
		n.id = body.NodeID
		for _, peer := range body.NodeIDs {
			n.unacknowledged[peer] = slices.Clone(n.values)
		}
		delete(n.unacknowledged, n.id)
		return object{"type": "init_ok"}
	case "topology": // The topology is only advice: this node talks to all others.
		return object{"type": "topology_ok"}
	case "broadcast":
		n.learn(body.Message, src)
		return object{"type": "broadcast_ok"}
	case "read":
		return object{"type": "read_ok", "messages": n.values}
	case "has": // No part of the workload: scenario.toml declares this operation.
		return object{"type": "has_ok", "found": slices.Contains(n.values, body.Message)}
	case "gossip":
		for _, value := range body.Messages {
			n.learn(value, src)
		}
		return object{"type": "gossip_ok", "messages": body.Messages}
	case "gossip_ok":
		acknowledged := func(value int) bool { return slices.Contains(body.Messages, value) }
		n.unacknowledged[src] = slices.DeleteFunc(n.unacknowledged[src], acknowledged)
		return nil
	}
	return object{"type": "error", "code": 10, "text": body.Type + " is not supported"}
}

func (n *node) gossip() {
	for {
		// A longer interval saves messages and adds latency. Jitter keeps the nodes out of step.
		time.Sleep(time.Duration(600+rand.Intn(400)) * time.Millisecond)
		n.Lock()
		for peer, pending := range n.unacknowledged {
			if len(pending) > 0 {
				n.send(peer, object{"type": "gossip", "messages": pending})
			}
		}
		n.Unlock()
	}
}

func main() {
	n := &node{values: []int{}, unacknowledged: map[string][]int{}}
	go n.gossip()
	for input := json.NewDecoder(os.Stdin); ; {
		var message struct {
			Src  string
			Body request
		}
		if err := input.Decode(&message); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		n.Lock()
		if reply := n.handle(message.Src, message.Body); reply != nil {
			if message.Body.MsgID != nil {
				reply["in_reply_to"] = message.Body.MsgID
			}
			n.send(message.Src, reply)
		}
		n.Unlock()
	}
}
