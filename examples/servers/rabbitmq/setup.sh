# Runs once for each node, and not for each seed.
# Erlang looks for each module in the folder of every plugin, which is much of a start. This leaves out the optional
# plugins. To enable one, name it beside rabbitmq_prelaunch.
mkdir -p /var/lib/rabbitmq/plugins
for library in "$(dirname "$(realpath "$(command -v rabbitmq-server)")")"/../plugins/*; do
    case ${library##*/} in
        rabbitmq_prelaunch-*) ;;
        rabbitmq_*) continue ;;
    esac
    ln -s "$(realpath "$library")" /var/lib/rabbitmq/plugins
done
