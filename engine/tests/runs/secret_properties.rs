//! Generated projects whose secrets are drawn from their own words. A report must not depend on a
//! secret's value, and a task must not depend on a secret that it does not use.

use crate::support::project::Project;
use crate::support::rng::Rng;
use regex::Regex;

/// The projects use these words in paths and contents. The host's files start without them.
const WORDS: [&str; 6] =
    ["postgres", "production", "wordpress", "Frontend", "shop", "max_connections"];

/// `A` and `B` are words, `@` is the output directory, and `N` is the task's number.
const PUBLIC_TASKS: [&str; 8] = [
    r#"copy: {dest: '@/A/N.conf', content: "B = {{ version }}\nA\n"}"#,
    r#"copy: {dest: '@/Aql-N', content: "B = {{ version }}\n", mode: '0600'}"#,
    "template: {dest: '@/A/N-B', src: words.j2}",
    "copy: {dest: '@/N/', src: tree/}",
    "file: {path: '@/N/A/B/{{ version }}', state: directory}",
    "lineinfile: {path: '@/A/N', line: 'B = {{ version }}', regexp: '^B', create: true}",
    "file: {path: '@/A/N-link', src: 'B-{{ version }}', state: link, force: true, follow: false}",
    "shell: echo A B > '@/N.log'",
];
const SECRET_TASKS: [&str; 4] = [
    r#"copy: {dest: '@/A/secret-N', content: "B\npassword = {{ secret }}\n"}"#,
    r#"copy: {dest: '@/Aql-secret-N', content: '{{ secret }}'}"#,
    "template: {dest: '@/A/secret-N-B', src: secret.j2}",
    "lineinfile: {path: '@/A/secret-N', line: 'B {{ secret }}', create: true}",
];

impl Rng {
    /// The word under test is `A` or `B` in most tasks.
    fn tasks(
        &mut self,
        forms: &[&str],
        numbers: std::ops::Range<usize>,
        word: &str,
    ) -> Vec<String> {
        let task = |number: usize| {
            let (form, other) = (self.pick(forms), self.pick(&WORDS));
            let (a, b) = (self.pick(&[word, word, other]), self.pick(&[word, other]));
            let text = form.replace('N', &number.to_string()).replace('A', a).replace('B', b);
            format!(
                "  - name: Task {number}\n    {}\n",
                text.replace('@', "{{ playbook_dir }}/out")
            )
        };
        numbers.map(task).collect()
    }
}

fn project(tasks: &[String], secret: &str) -> Project {
    let words = WORDS.join("\n");
    let project = Project::new(&[
        ("hosts", "web ansible_connection=local\n"),
        ("password", "any\n"),
        ("group_vars/all", &format!("secret: {secret}\n")),
        ("words.j2", &format!("{words}\nversion = {{{{ version }}}}\n")),
        ("secret.j2", &format!("{words}\npassword = {{{{ secret }}}}\n")),
        (
            "site.yaml",
            &format!("- hosts: all\n  gather_facts: false\n  tasks:\n{}", tasks.concat()),
        ),
    ]);
    for word in WORDS {
        project.write(&format!("tree/{word}/{word}.txt"), word);
        std::fs::create_dir_all(project.path("out").join(word)).unwrap();
    }
    project.run(0, "vault encrypt --vault-password-file password group_vars/all");
    project
}

/// Returns the output of a command without what differs between any two projects: the directory,
/// times, IDs and keyed digests.
fn report(project: &Project, command: &str) -> String {
    let arguments = format!("{command} -i hosts --project shop --vault-password-file password");
    let directory = project.path("out").parent().unwrap().display().to_string();
    let volatile = r"\d{8}T\d{6}Z-\w+|\d{4}-\d\d-\d\d[ T][\d:.]+|[\d.]+ ?m?s\b|\b[0-9a-f]{12,}\b";
    let output = project.try_run(&arguments, &[]).1.replace(&directory, "");
    Regex::new(volatile).unwrap().replace_all(&output, "*").into_owned()
}

/// Returns the reports of a first deployment, an edit, its undo, and the removal of everything.
fn reports(project: &Project) -> Vec<String> {
    let commands = [
        "plan site.yaml -e version=1 --format markdown",
        "apply --yes site.yaml -e version=1 --diff",
        "plan site.yaml -e version=2 --diff",
        "plan site.yaml -e version=2 --format junit",
        "apply --yes site.yaml -e version=2 --diff",
        "history -v",
        "undo --check --diff",
        "destroy --check",
    ];
    commands.iter().map(|command| report(project, command)).collect()
}

#[test]
fn reports_do_not_depend_on_the_value_of_a_secret() {
    for (seed, word) in (0..).zip(WORDS) {
        let mut rng = Rng(seed);
        let tasks = [
            rng.tasks(&SECRET_TASKS, 0..2, word),
            rng.tasks(&PUBLIC_TASKS, 2..9, word),
            rng.tasks(&SECRET_TASKS, 9..10, word),
        ]
        .concat();
        let expected = reports(&project(&tasks, "c4nary-4711"));
        assert!(expected[0].contains("(sensitive)"), "{}", expected[0]);
        for (found, expected) in reports(&project(&tasks, word)).iter().zip(expected) {
            assert!(*found == expected, "{word}\n{}\n{found}\n{expected}", tasks.concat());
        }
    }
}

#[test]
fn a_task_does_not_depend_on_a_secret_that_it_does_not_use() {
    for (seed, word) in (100..).zip(WORDS) {
        let mut rng = Rng(seed);
        let public = rng.tasks(&PUBLIC_TASKS, 1..9, word);
        // Both projects write the same file first, so that the other tasks keep their lines.
        let first = |content: &str| {
            let task = format!(
                "  - copy: {{dest: '{{{{ playbook_dir }}}}/first', content: '{content}'}}\n"
            );
            project(&[&[task], &public[..]].concat(), word)
        };
        let (with_secret, without) = (first("{{ secret }}"), first("other"));
        for project in [&with_secret, &without] {
            report(project, "apply --yes site.yaml -e version=0");
            std::fs::remove_dir_all(project.path("out")).unwrap();
            WORDS
                .iter()
                .for_each(|it| std::fs::create_dir_all(project.path("out").join(it)).unwrap());
        }
        let expected = reports(&without);
        assert!(expected.concat().contains(word) && !expected[0].contains("(sensitive)"));
        let of_others = |text: &str| {
            text.lines().filter(|line| !line.contains("/first")).collect::<Vec<_>>().join("\n")
        };
        for (found, expected) in reports(&with_secret).iter().zip(expected) {
            assert!(of_others(found) == of_others(&expected), "{word}\n{found}\n{expected}");
        }
    }
}
