data_dir = "/var/lib/consul"
bind_addr = "{address}"
retry_join = ["n0"]
retry_interval = "1s"
disable_update_check = true
