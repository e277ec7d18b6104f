"""Whether a guest can run on a node, and whether it can get there.

`ClusterModel` joins the facts. `obstacles` says what rules a move out, `risks` what may make it fail, and `capacity`
whether memory and storage suffice. `compatibility` compares VLANs and machine versions, and `checks` turns all these
into findings. No answer from the guest's own node is needed.
"""
