use super::*;
use serde_json::json;

fn history() -> Vec<Json> {
    let reserve = |seats: i64, show: &str| json!({ "type": "reserve", "seats": seats, "show": show });
    let operations = [
        ("ok", reserve(10, "a"), json!({ "type": "reserve_ok", "ticket": 1 })),
        ("failed", reserve(9, "a"), json!({ "type": "error", "code": 14 })),
        ("ok", reserve(8, "b"), json!({ "type": "reserve_ok", "ticket": 2 })),
        ("unknown", reserve(5, "b"), Json::Null),
        ("ok", reserve(7, "a"), json!({ "type": "reserve_ok", "ticket": 1 })),
        ("ok", json!({ "type": "get-status" }), json!({ "sold": 30, "by_show": { "a": 17, "b": 13 }, "rows": [2, 1] })),
    ];
    let entry = |(id, (outcome, request, reply)): (usize, (&str, Json, Json))| json!({ "id": id, "type": request["type"], "node": "n0", "start": id, "outcome": outcome, "request": request, "reply": reply });
    operations.into_iter().enumerate().map(entry).collect()
}

fn verdict(text: &str) -> String {
    let kinds = ["reserve", "get-status", "cancel"].into_iter().collect();
    match Expression::parse(text, Some(&kinds)).map(|expression| expression.judge(&history())) {
        Err(problem) => format!("refused: {problem}"),
        Ok(Ok(cases)) => format!("holds for {cases}"),
        Ok(Err(Failure::False(evidence, ids))) => format!("violated by {ids:?}: {evidence}"),
        Ok(Err(Failure::Empty(reason))) => format!("empty: {reason}"),
        Ok(Err(Failure::Invalid(reason))) => format!("invalid: {reason}"),
    }
}

#[test]
fn expressions_hold_fail_or_say_what_is_wrong() {
    let per_show = "all(sum(r.request.seats for r in reserve if r.request.show == s) <= 16 for s in set(reserve.request.show))";
    for (text, expected) in [
        ("sum(reserve.request.seats) == 25", "holds for 3"),
        ("sum(reserve.request.seats) <= get_status[-1].reply.sold <= sum(possible(reserve).request.seats)", "holds for 9"),
        ("len(failed(reserve)) == 1 and len(unknown(reserve)) == 1 and count(history) == 6", "holds for 16"),
        ("all(sum(s.reply.by_show[k] for k in s.reply.by_show) == s.reply.sold for s in get_status)", "holds for 1"),
        ("sorted(get_status[0].reply.rows) == [1, 2] and 3 not in get_status[0].reply.rows", "holds for 1"),
        ("2 + 3 * 4 - -7 // 2 == 18 and -7 % 3 == 2 and 1 / 2 == 0.5 and abs(-3) == max(1, 3) and not 2 < 1", "holds for 0"),
        ("sum(r.request.seats > 7 for r in reserve) == 2 or 1 / 0 == 0", "holds for 3"),
        ("all(c.reply.x for c in cancel)", "holds for 0"),
        ("not any(r.start > 0 for r in reserve if r.node == 'node-0')", "holds for 0"),
        ("all(h.start < 0 for h in history if h.type == 'reserv')", "holds for 0"),
        (
            "set(reserve.reply.ticket) <= set(get_status[0].reply.rows) < set([1, 2, 3]) and len(set([1, 2]) - set([2])) == 1",
            "holds for 4",
        ),
        (
            "set(reserve.request.seats) <= set([7, 10, 99])",
            "violated by [2]: set(reserve.request.seats) <= set([7, 10, 99]) is false: set([7, 10, 99]) lacks [8]",
        ),
        ("set([7, 99]) >= set(reserve.request.seats)", "violated by [0, 2]: "),
        ("reserve.request.seats <= [100]", "invalid: "),
        ("all(max(r.start for r in reserve if r.start < s.start) < 0 for s in reserve)", "invalid: max("),
        (
            "sum(reserve.request.seats) <= 24",
            "violated by [0, 2, 4]: sum(reserve.request.seats) <= 24 is false: sum(reserve.request.seats) is 25",
        ),
        ("max(reserve.request.seats) < 9", "violated by [0]: "),
        ("unique(reserve.reply.ticket)", "violated by [0, 4]: unique(reserve.reply.ticket) is false: 1 occurs twice"),
        ("unique((r.request.show, r.reply.ticket) for r in reserve)", "violated by [0, 4]: "),
        (per_show, "violated by [0, 4]: for s = \"a\", "),
        (
            "all(r.request.seats > 7 for r in reserve)",
            "violated by [4]: for r = operation 4, r.request.seats > 7 is false: r.request.seats is 7\n  operation 4 at 4s, n0: reserve seats=7 show=\"a\" -> reserve_ok ticket=1",
        ),
        ("max(cancel.request.seats) < 9", "empty: max(cancel.request.seats) has no value"),
        (
            "sum(reserve.request.seat) <= 30",
            "invalid: cannot evaluate reserve.request.seat: {\"type\":\"reserve\",\"seats\":10,\"show\":\"a\"} in operation 0 has no field seat",
        ),
        (
            "sum(reserve.seats) <= 30",
            "invalid: cannot evaluate reserve.seats: an operation has no field seats; write request.seats",
        ),
        (
            "reserve.request.seats <= 30",
            "invalid: cannot evaluate reserve.request.seats <= 30: [10,8,7] <= 30 is undefined; to test each",
        ),
        ("reserve.request.seats != 30", "invalid: "),
        ("sum(reserve.request.seats)", "invalid: cannot evaluate sum(reserve.request.seats): 25 is neither true nor false"),
        ("sum(reserv.request.seats) <= 30", "refused: reserv is no type of request; write cancel, get_status, reserve"),
        ("all(r.start > 0 for r in reserve) and r.start > 0", "refused: r is no type of request"),
        ("total(reserve) = 3", "refused: write =="),
        ("total(reserve) == 3", "refused: total is no function"),
        ("len(reserve) <= 2s", "refused: 2s is no number"),
        ("len(reserve", "refused: expected ) after reserve, found the end"),
        ("", "refused: expected a value, found the end"),
    ] {
        assert!(verdict(text).starts_with(expected), "{text}\n{}", verdict(text));
    }
}

#[test]
fn no_sequence_of_words_panics() {
    let words: Vec<&str> =
        "reserve history x . request seats ( ) [ ] , for in if not and or sum all unique max failed - / % < == 0 1.5 'é' é"
            .split(' ')
            .collect();
    let mut state = 1u64;
    for _ in 0..20_000 {
        let mut next = || {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (state >> 33) as usize
        };
        let text: Vec<&str> = (0..1 + next() % 7).map(|_| words[next() % words.len()]).collect();
        assert!(!verdict(&text.join(" ")).is_empty());
    }
    assert!(verdict(&format!("{}1{} == 1", "(".repeat(190), ")".repeat(190))).contains("too deeply nested"));
    for longest in
        [format!("{}true", "not ".repeat(398)), format!("{}1 > 0", "- ".repeat(396)), format!("{}1 > 0", "1 + ".repeat(198))]
    {
        assert!(verdict(&longest).starts_with("holds"));
    }
}
